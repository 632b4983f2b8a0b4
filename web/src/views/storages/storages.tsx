import { useMemo } from 'react';
import { usePermissions } from '../../api/obstacle';
import { hasPrivilege } from '../../api/permissions';
import { word } from '../../i18n/words';
import { type Column, DataTable } from '../../parts/data-table';
import { Empty, QueryError } from '../../parts/feedback';
import { FilterBar, NoMatch } from '../../parts/filter';
import { Head } from '../../parts/head';
import { useQueryParam } from '../../parts/query';
import { matches } from '../../parts/search';
import { Space } from '../../parts/space';
import { Marks, Named, StateText } from '../../parts/state';
import { Since } from '../../parts/time';
import { PageSection } from '../../pf';
import { useIsFirstCheck } from '../cluster/use-doctor';
import { Problems } from '../problems/problems';
import { useTroubles } from '../problems/use-troubles';
import { useStorageActions } from './actions';
import { AddMenu } from './add-menu';
import { contentLabel, stateOf, type Storage } from './model';
import { storageAddress } from './names';
import { t } from './texts';
import { useStorages } from './use-storages';

const FILTERS = [
  { value: 'all', accepts: () => true },
  { value: 'shared', accepts: (storage: Storage) => storage.isShared },
  {
    value: 'attention',
    accepts: ({ id, working, rows }: Storage, troubled: Set<string | undefined>) =>
      troubled.has(id) ||
      (working.length === 0 && rows.some((row) => row.node_reason && row.state !== 'disabled')),
  },
] as const;

/** The reason for a failure is too long for the cell, and stands above the table. */
const stateCell = ({ condition: { state, label, why, since } }: Storage, isTroubled: boolean) => (
  <StateText
    state={state === 'ok' && isTroubled ? 'warning' : state}
    why={since && state !== 'warning' ? <Since time={since} /> : why}
  >
    {label}
  </StateText>
);

function spaceCell({ usage, isShared, working }: Storage) {
  if (!usage) return <span className="dim">{word('unknown')}</span>;
  return (
    <Space
      {...usage}
      note={!isShared && working.length > 1 ? t('fullest', { node: usage.node }) : undefined}
    />
  );
}

const nodesCell = ({ rows, working }: Storage) => (
  <Marks of={rows.map((row) => stateOf(row).state)}>
    {rows.length > 1 && working.length === rows.length
      ? t('allNodes', { n: rows.length })
      : word('partOf', { part: working.length, whole: rows.length })}
  </Marks>
);

const columns = (troubled: Set<string | undefined>): Column<Storage>[] => [
  {
    title: word('storage'),
    width: 25,
    sortBy: ({ id }) => id,
    cell: ({ id, description }) => <Named to={storageAddress(id)} name={id} what={description} />,
  },
  {
    title: word('state'),
    width: 19,
    cell: (storage) => stateCell(storage, troubled.has(storage.id)),
  },
  {
    title: word('space'),
    width: 21,
    sortBy: ({ usage }) => (usage ? usage.used / usage.total : -1),
    cell: spaceCell,
  },
  { title: word('nodes'), width: 12, wideOnly: true, cell: nodesCell },
  { title: word('content'), wideOnly: true, cell: ({ content }) => content.map(contentLabel).join(', ') },
];

function NoStorages() {
  const permissions = usePermissions();
  const need = { privilege: 'Datastore.Audit', path: '/storage' };
  if (permissions && !hasPrivilege(permissions, need.privilege, need.path)) {
    return <Empty title={t('notAllowed')}>{word('needsPrivilege', need)}</Empty>;
  }
  return (
    <Empty title={t('empty')} action={<AddMenu />}>
      {t('emptyHint')}
    </Empty>
  );
}

export function Storages() {
  const { storages, error } = useStorages();
  const { actionsOf, outcome } = useStorageActions();
  const [query] = useQueryParam('q');
  const [only] = useQueryParam('only');
  const [added] = useQueryParam('added');
  const { accepts } = FILTERS.find(({ value }) => value === only) ?? FILTERS[0];
  const isChecking = useIsFirstCheck();
  const permissions = usePermissions();
  const troubles = useTroubles();
  const troubled = useMemo(() => new Set(troubles.map(({ storage }) => storage)), [troubles]);
  const shown = useMemo(
    () =>
      storages?.filter(
        (storage) =>
          accepts(storage, troubled) && matches(query, storage.id, storage.type, storage.description),
      ),
    [storages, accepts, troubled, query],
  );
  const choices = FILTERS.map(({ value, accepts }) => ({
    value,
    label: `${t(value)} ${storages?.filter((storage) => accepts(storage, troubled)).length ?? ''}`,
  }));

  return (
    <>
      <Head title={word('storage')} actions={<AddMenu />}>
        {storages ? t('count', { n: storages.length }) : '\u00a0'}
        {isChecking && <span>{t('stillChecking')}</span>}
        {permissions && !hasPrivilege(permissions, 'Sys.Audit', '/') && <span>{t('fewerChecks')}</span>}
      </Head>
      <PageSection className="brief">
        <QueryError error={error} />
        {outcome}
        <Problems />
        <FilterBar label={t('filter')} placeholder={t('filterHint')} choices={choices} />
        <DataTable
          label={t('storages')}
          rows={shown}
          rowKey={({ id }) => id}
          columns={columns(troubled)}
          actions={actionsOf}
          revealKey={added}
          rowClass={({ id, working }) =>
            id === added ? 'is-new' : working.length === 0 ? 'is-away' : undefined
          }
          empty={storages?.length ? <NoMatch title={t('noMatch')} /> : <NoStorages />}
        />
      </PageSection>
    </>
  );
}
