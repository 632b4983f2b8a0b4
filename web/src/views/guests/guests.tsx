import { Link } from 'wouter';
import { ApiError, path, request, useApi, useCluster, useObstacle } from '../../api';
import type { Definition, Schema } from '../../api/types';
import { list } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import type { Action } from '../../parts/actions';
import { type Column, DataTable } from '../../parts/data-table';
import { openDialog } from '../../parts/dialog-host';
import { Empty, QueryError } from '../../parts/feedback';
import { FilterBar, NoMatch } from '../../parts/filter';
import { Head } from '../../parts/head';
import { type Issue, Issues } from '../../parts/issues';
import { ActionButtons, formAction, type FormSpec, m, oneOf } from '../../parts/manage';
import { sortRows } from '../../parts/order';
import { useQueryParam } from '../../parts/query';
import { matches } from '../../parts/search';
import { Named } from '../../parts/state';
import { PageSection } from '../../pf';
import { CONSOLE, resourceOf, useResources } from '../ha/queries';
import { useAddResource } from '../ha/resource-form';
import { topPage } from '../top/page';
import { Disks, disksOf, storageOf } from './disks';
import { cloneForm, importForm, moveForm, powerForms, recoverForm } from './forms';
import { GuestState } from './guest-state';
import { Migrate } from './migrate';
import { aclPathOf, type Guest, guestAddress, labelOf, POLL_MS, useGuests } from './queries';
import { snapshotForm, snapshotNeed, Snapshots } from './snapshots';
import { t } from './texts';

export const OWNERS = { pve: 'Proxmox VE', libvirt: 'libvirt', qemu: 'QEMU', none: '' };

const columns = (isUnderHa: (guest: Guest) => boolean): Column<Guest>[] => [
  {
    title: m('guest'),
    sortBy: labelOf,
    cell: (guest) => <Named name={labelOf(guest)} to={guestAddress(guest)} what={OWNERS[guest.owner]} />,
  },
  { title: word('state'), sortBy: ({ status }) => status, cell: (guest) => <GuestState guest={guest} /> },
  {
    title: word('node'),
    sortBy: ({ node }) => node,
    cell: ({ node }) => <Link href={path`/nodes/${node}`}>{node}</Link>,
  },
  { title: t('disks'), width: 10, wideOnly: true, cell: (guest) => disksOf(guest).length },
  {
    title: m('storages'),
    wideOnly: true,
    cell: ({ volumes }) => [...new Set(volumes.map(storageOf))].join(', '),
  },
  {
    title: 'HA',
    width: 12,
    wideOnly: true,
    cell: (guest) => isUnderHa(guest) && <Link href="/ha">{t('underHa')}</Link>,
  },
];

export const resumeForm = ({ node }: Pick<Guest, 'node'>): FormSpec => ({
  title: t('resume'),
  intro: t('resumeHelp', { node }),
  async run() {
    const paused = await request<Schema<'PausedGuest'>[]>('POST', path`/nodes/${node}/guests/resume`);
    const waiting = paused.filter(({ state }) => state === 'waiting');
    if (waiting.length > 0)
      throw new ApiError(
        500,
        waiting.map(({ guest, reason }) => `${guest}: ${reasonText(reason)}`).join('\n'),
      );
  },
});

const migrateAllForm = (nodes: string[]): FormSpec => ({
  title: t('migrateAll'),
  intro: t('migrateAllHelp'),
  fields: [
    { name: 'node', label: t('source'), options: oneOf(nodes), isRequired: true, isLocal: true },
    { name: 'target', label: m('target'), options: oneOf(nodes), isRequired: true },
  ],
  check: ({ node, target }) => (node === target ? t('sameNode') : undefined),
  run: (params, { node = '' }) => request('POST', path`/nodes/${node}/migrateall`, params),
});

/** The storages that disks can be brought to. */
function useTargets() {
  const { data = [] } = useApi<Definition[]>('/storage');
  return data
    .filter(({ disable, content }) => !disable && content?.includes('images'))
    .map(({ storage }) => storage);
}

/** Returns the entries of a guest's menu. */
export function useGuestActions() {
  const obstacle = useObstacle();
  const alone = useCluster().nodes.length < 2 ? t('alone') : undefined;
  const { data: resources } = useResources();
  const addResource = useAddResource();
  const targets = useTargets();
  const isUnderHa = (guest: Guest) => !!resourceOf(guest, resources);

  const actionsOf = (guest: Guest): Action[] => [
    {
      label: `${t('migrate')}…`,
      obstacle: alone ?? obstacle({ privilege: 'VM.Migrate', path: aclPathOf(guest) }),
      run: () =>
        openDialog((onClose) => <Migrate guest={guest} isUnderHa={isUnderHa(guest)} onClose={onClose} />),
    },
    formAction(
      guest.owner === 'pve' ? t('snapshotInPve') : obstacle(snapshotNeed(guest)),
      snapshotForm(guest),
    ),
    ...(isUnderHa(guest)
      ? []
      : [
          formAction(
            guest.owner === 'libvirt' ? (alone ?? obstacle(CONSOLE)) : t('onlyLibvirt'),
            addResource([guest]),
          ),
        ]),
    ...(targets.length > 0 ? [formAction(obstacle({ needsRoot: true }), moveForm(guest, targets))] : []),
    ...(guest.owner === 'libvirt'
      ? [
          formAction(
            guest.running ? t('stopToClone') : obstacle({ privilege: 'VM.Clone', path: aclPathOf(guest) }),
            cloneForm(guest, targets),
          ),
        ]
      : []),
    ...(guest.owner === 'libvirt' && !isUnderHa(guest) ? powerForms(guest) : []).map((form) =>
      formAction(obstacle({ privilege: 'VM.PowerMgmt', path: aclPathOf(guest) }), form),
    ),
    ...(guest.state === 'io-error'
      ? [formAction(obstacle({ privilege: 'Sys.Modify' }), resumeForm(guest))]
      : []),
  ];
  return (guest: Guest): Action[] =>
    actionsOf(guest).map((action) =>
      guest.unasked ? { ...action, obstacle: t('nodeUnasked', { node: guest.node }) } : action,
    );
}

function GuestTable({ guests }: { guests?: Guest[] }) {
  const { data: resources } = useResources();
  const actions = useGuestActions();
  const [text] = useQueryParam('q');
  const [open, setOpen] = useQueryParam('open');
  const isUnderHa = (guest: Guest) => !!resourceOf(guest, resources);

  if (guests?.length === 0) return <Empty title={t('none')}>{t('noneHelp')}</Empty>;
  return (
    <>
      <FilterBar label={m('filter')} placeholder={t('filterHint')} />
      <DataTable
        label={m('guests')}
        columns={columns(isUnderHa)}
        rows={
          guests &&
          sortRows(
            guests.filter((guest) => matches(text, labelOf(guest), guest.node, ...guest.volumes)),
            labelOf,
            false,
          )
        }
        rowKey={({ node, id }) => `${node}/${id}`}
        rowName={labelOf}
        actions={actions}
        details={(guest) =>
          disksOf(guest).length > 0 && (
            <div className="stack">
              <Disks guest={guest} />
              {guest.owner !== 'pve' && !guest.unasked && <Snapshots guest={guest} />}
            </div>
          )
        }
        openKey={open}
        onOpen={setOpen}
        empty={<NoMatch title={m('noMatch')} />}
      />
    </>
  );
}

function useStranded(online: string[], enabled: boolean): Issue[] {
  const { data = [] } = useApi<Schema<'NodeGuest'>[]>(
    '/cluster/guests/stranded',
    {},
    { enabled, refetchInterval: POLL_MS },
  );
  const obstacle = useObstacle()({ privilege: 'Sys.Modify' });
  return data
    .filter(({ node }) => !online.includes(node))
    .map((guest) => ({
      key: `${guest.node} ${guest.id}`,
      state: 'failed',
      title: labelOf(guest),
      detail: word('nodeIsOffline', { node: guest.node }),
      button: <ActionButtons of={[formAction(obstacle, recoverForm(guest, online))]} isMinor />,
    }));
}

export function GuestsPage() {
  const { guests, unasked, error } = useGuests();
  const uncounted = list(unasked.map(({ node }) => node));
  const online = useCluster()
    .nodes.filter(({ online }) => online)
    .map(({ name }) => name);
  const obstacle = useObstacle();
  const targets = useTargets();
  const stranded = useStranded(
    online,
    unasked.some((node) => !node.online),
  );
  const actions = [
    ...(targets.length > 0 ? [formAction(obstacle({ needsRoot: true }), importForm(online, targets))] : []),
    ...(online.length > 1
      ? [formAction(obstacle({ privilege: 'VM.Migrate', path: '/vms' }), migrateAllForm(online))]
      : []),
  ];
  return (
    <>
      <Head
        title={m('guests')}
        actions={
          <>
            <Link href="/top">{topPage.label()}</Link>
            <ActionButtons of={actions} isMinor />
          </>
        }
      >
        {!!guests?.length &&
          t(uncounted ? 'partialSummary' : 'summary', {
            nodes: uncounted,
            n: guests.filter(({ running }) => running).length,
            all: guests.length,
          })}
      </Head>
      <PageSection>
        <QueryError error={error} />
        <Issues
          issues={unasked
            .map<Issue>(({ node, online, reason, reason_msg }) => ({
              key: node,
              state: 'warning',
              title: t('missing', { node }),
              detail: online ? reasonText(reason, reason_msg) : word('nodeIsOffline', { node }),
              action: { label: node, to: path`/nodes/${node}` },
            }))
            .concat(stranded)}
        />
        {(guests?.length !== 0 || unasked.length === 0) && <GuestTable guests={guests} />}
      </PageSection>
    </>
  );
}
