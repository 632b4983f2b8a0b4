import { lazy } from 'react';
import { Link, Redirect, Route, Switch } from 'wouter';
import { word } from '../i18n/words';
import { Head } from '../parts/head';
import { Storages } from '../views/storages/storages';
import { t } from './texts';

const AddStorage = lazy(async () => ({ default: (await import('../views/add/add')).AddStorage }));
const StoragePage = lazy(async () => ({ default: (await import('../views/storage/storage')).StoragePage }));

/** The first route that matches wins. */
export const Routes = () => (
  <Switch>
    <Route path="/">
      <Redirect to="/storage" replace />
    </Route>
    <Route path="/storage" component={Storages} />
    <Route path="/storage/add/:type" component={AddStorage} />
    <Route path="/storage/:id/:tab?/:volume?" component={StoragePage} />
    <Route path="/nodes/:node/:id/:tab?/:volume?" component={StoragePage} />
    <Route>
      <Head title={t('notFound')}>
        <Link href="/storage">{word('storage')}</Link>
      </Head>
    </Route>
  </Switch>
);
