import { useApi, useObstacle } from '../../api';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { DataTable, type Column } from '../../parts/data-table';
import { openDialog } from '../../parts/dialog-host';
import { Empty, Loaded } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { formAction } from '../../parts/manage';
import { sortRows } from '../../parts/order';
import { Named, StateText } from '../../parts/state';
import { PageSection } from '../../pf';
import { NoAdminKey, NoCeph } from './no-ceph';
import { CreatePoolButton, editForm, MODIFY, RemovePool } from './pool-dialogs';
import { CEPH, POLLED } from './sources';
import { t } from './texts';
import type { Pool } from './types';
import { useCeph } from './use-ceph';

const nameOf = (pool: Pool) => pool.pool_name;

const quotaOf = ({ quota_max_bytes: bytes, quota_max_objects: n }: Pool) =>
  [bytes > 0 && size(bytes), n > 0 && t('objectCount', { n })].filter(Boolean).join(', ');

function Copies({ pool }: { pool: Pool }) {
  if (pool.type === 'erasure') return t('erasure');
  return pool.size > 1 ? pool.size : <StateText state="warning">{t('oneCopy')}</StateText>;
}

const columns = (): Column<Pool>[] => [
  { title: t('pool'), sortBy: nameOf, cell: (pool) => <Named name={nameOf(pool)} /> },
  {
    title: t('purpose'),
    cell: (pool) =>
      Object.keys(pool.application_metadata ?? {}).join(', ') || (
        <StateText state="warning">{t('notSet')}</StateText>
      ),
  },
  {
    title: t('used'),
    isNumber: true,
    wideOnly: true,
    sortBy: (pool) => pool.bytes_used,
    cell: (pool) => <span className="varies">{size(pool.bytes_used)}</span>,
  },
  {
    title: t('free'),
    isNumber: true,
    cell: (pool) =>
      pool.full ? (
        <StateText state="failed">{t('full')}</StateText>
      ) : (
        <span className="varies">{size(pool.avail ?? pool.max_avail)}</span>
      ),
  },
  { title: t('quota'), isNumber: true, wideOnly: true, cell: quotaOf },
  {
    title: t('copies'),
    isNumber: true,
    wideOnly: true,
    cell: (pool) => <Copies pool={pool} />,
  },
];

export function PoolsPage() {
  const { source, chooser, search } = useCeph();
  const storage = source?.storage;
  const query = useApi<Pool[]>(source && `${CEPH}/pool`, { storage }, POLLED);
  const obstacle = useObstacle()(MODIFY);
  // A dialog stays with its cluster: another one may have a pool of the same name.
  const actions = (pool: Pool) => [
    formAction(obstacle, editForm(pool, storage), word('edit')),
    {
      label: `${word('remove')}…`,
      obstacle,
      isDanger: true,
      run: () => openDialog((onClose) => <RemovePool pool={pool} storage={storage} onClose={onClose} />),
    },
  ];
  if (!source) return <NoCeph />;
  return (
    <>
      <Head
        title={t('pools')}
        parent={{ label: 'Ceph', to: `/ceph${search}` }}
        actions={
          <>
            {chooser}
            <CreatePoolButton storage={storage} />
          </>
        }
      />
      <PageSection>
        {source.admin === 0 && <NoAdminKey />}
        <Loaded query={query}>
          {(pools) => (
            <DataTable
              label={t('pools')}
              columns={columns()}
              rows={sortRows(pools, nameOf, false)}
              rowKey={nameOf}
              actions={actions}
              empty={<Empty title={t('noPools')} />}
            />
          )}
        </Loaded>
      </PageSection>
    </>
  );
}
