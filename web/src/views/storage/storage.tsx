import { useState } from 'react';
import { Link, Redirect, useParams } from 'wouter';
import { navigate } from 'wouter/use-browser-location';
import { word } from '../../i18n/words';
import { ActionButton, ActionMenu } from '../../parts/actions';
import { Empty, Loaded } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { StateText } from '../../parts/state';
import { FormSelect, FormSelectOption, PageSection } from '../../pf';
import { Problems } from '../problems/problems';
import { useStorageActions } from '../storages/actions';
import { contentLabel } from '../storages/model';
import { storageAddress } from '../storages/names';
import { useStorages } from '../storages/use-storages';
import { TaskTable } from '../tasks/task-table';
import { CreateVolume } from './create-volume';
import { Figures } from './figures';
import { type Kind, kindOf, KINDS, kindsOf } from './kinds';
import { LunLinks } from './luns';
import { Nodes } from './nodes';
import { Settings } from './settings';
import { isDiskContent, type Site, useSite, useVolumes } from './site';
import './storage.css';
import { t } from './texts';
import { UploadDialog, uploadKinds } from './upload-dialog';
import { UploadList } from './upload-list';
import { Snapshots, Volumes } from './volumes';

interface Params {
  id: string;
  node?: string;
  tab?: string;
  volume?: string;
}

const TABS = [...KINDS, 'snapshots', 'nodes', 'tasks', 'settings'] as const;
type Tab = (typeof TABS)[number];

const isKind = (tab: Tab): tab is Kind => kindOf(tab) === tab;
const parent = () => ({ label: word('storage'), to: '/storage' });

function MainActions({ site }: { site: Site }) {
  const [dialog, setDialog] = useState<'upload' | 'create'>();
  const close = () => setDialog(undefined);
  const holdsDisks = site.storage.content.some(isDiskContent) && site.type?.operations?.includes('alloc');
  return (
    <>
      {uploadKinds(site).length > 0 && (
        <ActionButton
          variant={holdsDisks ? 'secondary' : 'primary'}
          obstacle={site.obstacle('Datastore.AllocateTemplate')}
          onClick={() => setDialog('upload')}
        >
          {t('upload')}
        </ActionButton>
      )}
      {holdsDisks && (
        <ActionButton obstacle={site.obstacle('Datastore.AllocateSpace')} onClick={() => setDialog('create')}>
          {t('createVolume')}
        </ActionButton>
      )}
      {dialog === 'upload' && <UploadDialog site={site} onClose={close} />}
      {dialog === 'create' && <CreateVolume site={site} onClose={close} />}
    </>
  );
}

function StorageHead({ site }: { site: Site }) {
  const { id, condition, working, rows, description, content } = site.storage;
  const { actionsOf, outcome } = useStorageActions();
  const [edit, ...others] = actionsOf(site.storage);
  const actions = (
    <>
      <ActionMenu label={word('actionsOf', { name: id })} actions={others} />
      <ActionButton variant="secondary" obstacle={edit?.obstacle} onClick={edit?.run}>
        {edit?.label}
      </ActionButton>
      <MainActions site={site} />
    </>
  );
  return (
    <>
      <Head title={id} parent={parent()} actions={actions}>
        <StateText state={condition.state}>
          {working.length > 0 && rows.length > 1
            ? t('activeOn', { active: working.length, n: rows.length })
            : condition.label}
        </StateText>
        <span>{description}</span>
        <span>{content.map(contentLabel).join(', ')}</span>
        <LunLinks storage={site.storage} />
      </Head>
      <PageSection className="notes">
        {outcome}
        <Problems storage={id} />
        {uploadKinds(site).length > 0 && <UploadList site={site} />}
      </PageSection>
    </>
  );
}

function Tabs({ site, tab }: { site: Site; tab: Tab }) {
  const { storage, status, address } = site;
  const volumes = useVolumes(site).data;
  const kinds = kindsOf(storage.content, volumes);
  const tabs = TABS.filter(
    (name) => name === tab || (!isKind(name) && name !== 'snapshots') || kinds.includes(kindOf(name)),
  );
  return (
    <div className="tabs">
      <nav aria-label={storage.id}>
        {tabs.map((name) => (
          <Link key={name} href={`${address}/${name}`} aria-current={name === tab ? 'page' : undefined}>
            {t(name)} {isKind(name) && volumes?.filter(({ content }) => kindOf(content) === name).length}
          </Link>
        ))}
      </nav>
      {storage.rows.length > 1 && (
        <FormSelect
          aria-label={word('node')}
          value={status.node}
          onChange={(_, node) => navigate(`${storageAddress(storage.id, node)}/${tab}`)}
        >
          {storage.rows.map(({ node }) => (
            <FormSelectOption
              key={node}
              value={node}
              label={t(storage.isShared ? 'seenFrom' : 'onNode', { node })}
            />
          ))}
        </FormSelect>
      )}
    </div>
  );
}

export function StoragePage() {
  const params = useParams<Params>();
  const { storages, error } = useStorages();
  const site = useSite(
    storages?.find(({ id }) => id === params.id),
    params.node,
  );
  const tab =
    TABS.find((name) => name === params.tab) ?? kindsOf(site?.storage.content ?? [])[0] ?? 'volumes';
  if (!site) {
    return (
      <>
        <Head title={params.id} parent={parent()} />
        <PageSection>
          <Loaded query={{ data: storages, error }}>
            {() => <Empty title={t('missing', { id: params.id })} />}
          </Loaded>
        </PageSection>
      </>
    );
  }
  // Any volume has an address below "volumes". The name of a file begins with its kind.
  const kind = kindOf(params.volume?.split(/\/|%2F/i)[0] ?? '');
  if (tab === 'volumes' && kind !== tab)
    return <Redirect to={location.pathname.replace(/volumes(?=\/[^/]*$)/, kind)} replace />;
  // An open dialog must not come to act on another node's volume of the same name.
  const source = site.storage.isShared ? 'shared' : site.status.node;
  return (
    <>
      <StorageHead key={`head-${params.id}`} site={site} />
      {tab !== 'settings' && <Figures site={site} />}
      <PageSection key={site.address}>
        <Tabs site={site} tab={tab} />
        {isKind(tab) && <Volumes key={source + tab} kind={tab} site={site} />}
        {tab === 'snapshots' && <Snapshots key={source} site={site} />}
        {tab === 'nodes' && <Nodes site={site} />}
        {tab === 'tasks' && <TaskTable storage={params.id} />}
        {tab === 'settings' && <Settings site={site} />}
      </PageSection>
    </>
  );
}
