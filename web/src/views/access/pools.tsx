import { request } from '../../api';
import type { Schema } from '../../api/types';
import {
  commentColumn,
  commentField,
  editAction,
  type Field,
  formAction,
  ItemList,
  m,
  named,
  nameField,
  removeAction,
  spaced,
  type Values,
} from '../../parts/manage';
import { Named } from '../../parts/state';
import { useStorages } from '../storages/use-storages';
import { useObstacleAnywhere, usePools } from './queries';
import { t } from './texts';

type Pool = Schema<'ResourcePool'>;
type Members = Partial<Pick<Pool, 'storage' | 'vms'>>;

const items = (list = '') => list.split(/[\s,]+/).filter(Boolean);

function without(all: Members, others: Members): Members {
  const rest = (key: keyof Members) =>
    items(all[key])
      .filter((one) => !items(others[key]).includes(one))
      .join() || undefined;
  return { storage: rest('storage'), vms: rest('vms') };
}

/** The route either adds members or removes them. */
async function save(pool: Pool, { comment }: Values, wanted: Members) {
  const removed = without(pool, wanted);
  await request('PUT', '/pools', { poolid: pool.poolid, comment, ...without(wanted, pool) });
  if (removed.storage ?? removed.vms)
    await request('PUT', '/pools', { poolid: pool.poolid, ...removed, delete: true });
}

export function Pools() {
  const obstacle = useObstacleAnywhere('/pool', 'Pool.Allocate');
  const fields: Field[] = [
    {
      name: 'storage',
      label: m('storages'),
      kind: 'many',
      options: named(useStorages().storages?.map(({ id }) => id)),
    },
    { name: 'vms', label: m('guests'), help: t('vmsHelp') },
    commentField(),
  ];
  return (
    <ItemList<Pool>
      title={t('pools')}
      help={t('poolsHelp')}
      query={usePools()}
      rowKey={({ poolid }) => poolid}
      columns={[
        { title: t('pool'), cell: ({ poolid }) => <Named name={poolid} /> },
        { title: m('storages'), cell: ({ storage }) => spaced(storage) },
        { title: m('guests'), cell: ({ vms }) => spaced(vms) },
        commentColumn(),
      ]}
      buttons={[
        formAction(obstacle, {
          title: t('addPool'),
          fields: [nameField('poolid'), commentField()],
          command: ['pool', 'add'],
          run: (params) => request('POST', '/pools', params),
        }),
      ]}
      actions={(pool) => [
        editAction(obstacle, pool.poolid, {
          fields,
          current: pool,
          run: (params, values) => save(pool, params, values),
        }),
        removeAction(pool.storage || pool.vms ? t('hasMembers') : obstacle, pool.poolid, {
          command: ['pool', 'remove', pool.poolid],
          run: () => request('DELETE', '/pools', { poolid: pool.poolid }),
        }),
      ]}
    />
  );
}
