import { lazy } from 'react';
import { Link, Redirect, Route, Switch } from 'wouter';
import { word } from '../i18n/words';
import { Head } from '../parts/head';
import { LazyStoragePage } from '../views/storage/lazy-page';
import { Storages } from '../views/storages/storages';
import { Needs } from './needs';
import { t } from './texts';

const AddStorage = lazy(async () => ({ default: (await import('../views/add/add')).AddStorage }));
const LunWizard = lazy(async () => ({ default: (await import('../views/lun-wizard/lun-wizard')).LunWizard }));
const SanPage = lazy(async () => ({ default: (await import('../views/san/san')).SanPage }));
const PortsPage = lazy(async () => ({ default: (await import('../views/san/ports')).PortsPage }));
const LunPage = lazy(async () => ({ default: (await import('../views/san/lun')).LunPage }));
const CephPage = lazy(async () => ({ default: (await import('../views/ceph/ceph')).CephPage }));
const PoolsPage = lazy(async () => ({ default: (await import('../views/ceph/pools')).PoolsPage }));
const Tasks = lazy(async () => ({ default: (await import('../views/tasks/tasks')).Tasks }));
const ClusterPage = lazy(async () => ({ default: (await import('../views/cluster/cluster')).ClusterPage }));
const SeparatePage = lazy(async () => ({
  default: (await import('../views/separate/separate')).SeparatePage,
}));
const NodePage = lazy(async () => ({ default: (await import('../views/node/node')).NodePage }));
const DrainPage = lazy(async () => ({ default: (await import('../views/drain/drain')).DrainPage }));
const GroupsPage = lazy(async () => ({ default: (await import('../views/san/groups')).GroupsPage }));
const GuestsPage = lazy(async () => ({ default: (await import('../views/guests/guests')).GuestsPage }));
const HaPage = lazy(async () => ({ default: (await import('../views/ha/ha')).HaPage }));
const AccessPage = lazy(async () => ({ default: (await import('../views/access/access')).AccessPage }));
const AccountPage = lazy(async () => ({ default: (await import('../views/access/access')).AccountPage }));
const NotificationsPage = lazy(async () => ({
  default: (await import('../views/notifications/notifications')).NotificationsPage,
}));

/** The first route that matches wins. */
export const Routes = () => (
  <Switch>
    <Route path="/">
      <Redirect to="/storage" replace />
    </Route>
    <Route path="/storage" component={Storages} />
    <Route path="/storage/:id/drain" component={DrainPage} />
    <Route path="/storage/add/lun" component={LunWizard} />
    <Route path="/storage/add/:type" component={AddStorage} />
    <Route path="/storage/:id/:tab?/:volume?" component={LazyStoragePage} />
    <Route path="/nodes/:node/:id/:tab?/:volume?" component={LazyStoragePage} />
    <Route path="/nodes/:node" component={NodePage} />
    <Route path="/san">
      <Needs privilege="Sys.Audit" title="SAN">
        <SanPage />
      </Needs>
    </Route>
    <Route path="/san/ports" component={PortsPage} />
    <Route path="/san/groups" component={GroupsPage} />
    <Route path="/san/:wwid" component={LunPage} />
    <Route path="/ceph" component={CephPage} />
    <Route path="/ceph/pools" component={PoolsPage} />
    <Route path="/tasks/:upid?" component={Tasks} />
    <Route path="/guests" component={GuestsPage} />
    <Route path="/ha">
      <Needs privilege="Sys.Audit" title={t('ha')}>
        <HaPage />
      </Needs>
    </Route>
    <Route path="/access/:tab?" component={AccessPage} />
    <Route path="/account" component={AccountPage} />
    <Route path="/notifications">
      <Needs privilege="Sys.Modify" title={t('notifications')}>
        <NotificationsPage />
      </Needs>
    </Route>
    <Route path="/cluster/:tab?">
      <Needs privilege="Sys.Audit" title={word('cluster')}>
        <ClusterPage />
      </Needs>
    </Route>
    <Route path="/cluster/separate/:node" component={SeparatePage} />
    <Route>
      <Head title={t('notFound')}>
        <Link href="/storage">{word('storage')}</Link>
      </Head>
    </Route>
  </Switch>
);
