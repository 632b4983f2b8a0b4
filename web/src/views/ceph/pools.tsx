import { useState } from 'react';
import { useApi, useObstacle } from '../../api';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { DataTable, type Column } from '../../parts/data-table';
import { Empty, Loaded } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { sortRows } from '../../parts/order';
import { Named, StateText } from '../../parts/state';
import { PageSection } from '../../pf';
import { NoCeph } from './no-ceph';
import { CreatePoolButton, EditPool, MODIFY, RemovePool } from './pool-dialogs';
import { CEPH, POLLED } from './sources';
import { t } from './texts';
import type { Pool } from './types';
import { useCeph } from './use-ceph';

const nameOf = (pool: Pool) => pool.pool_name;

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
    sortBy: (pool) => pool.bytes_used,
    cell: (pool) => <span className="varies">{size(pool.bytes_used)}</span>,
  },
  {
    title: t('free'),
    isNumber: true,
    wideOnly: true,
    cell: (pool) => <span className="varies">{size(pool.max_avail)}</span>,
  },
  {
    title: t('copies'),
    isNumber: true,
    wideOnly: true,
    cell: (pool) => (pool.type === 'erasure' ? t('erasure') : pool.size),
  },
];

export function PoolsPage() {
  const { source, chooser, search } = useCeph();
  const storage = source?.storage;
  const query = useApi<Pool[]>(source && `${CEPH}/pool`, { storage }, POLLED);
  const obstacle = useObstacle()(MODIFY);
  // A dialog stays with its cluster: another one may have a pool of the same name.
  const [open, setOpen] = useState<{ Form: typeof EditPool; pool: Pool; storage?: string }>();
  const actions = (pool: Pool) => [
    { label: word('edit'), obstacle, run: () => setOpen({ Form: EditPool, pool, storage }) },
    {
      label: `${word('remove')}…`,
      obstacle,
      isDanger: true,
      run: () => setOpen({ Form: RemovePool, pool, storage }),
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
            <CreatePoolButton key={storage} storage={storage} />
          </>
        }
      />
      <PageSection>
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
        {open && <open.Form pool={open.pool} storage={open.storage} onClose={() => setOpen(undefined)} />}
      </PageSection>
    </>
  );
}
