import { path, useApi } from '../../api';
import { milliseconds } from '../../i18n/format';
import { word } from '../../i18n/words';
import { DataTable, type Column } from '../../parts/data-table';
import { Loaded } from '../../parts/feedback';
import { sortRows } from '../../parts/order';
import { Space } from '../../parts/space';
import { Named, StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { t as clusterText } from '../cluster/texts';
import type { StorageRow } from '../cluster/types';
import { stateOf, typeLabel, usageOf } from '../storages/model';
import { useStorageRows } from '../storages/use-storages';
import { t } from './texts';

function Latency({ node, storage }: StorageRow) {
  const { data } = useApi<{ latency?: number }[]>(
    path`/nodes/${node}/storage/${storage}/rrddata`,
    { timeframe: 'hour' },
    { refetchInterval: 60_000 },
  );
  const latency = data?.findLast((sample) => sample.latency !== undefined)?.latency;
  return <span className="varies">{latency !== undefined && milliseconds(latency * 1000)}</span>;
}

function RowState({ row }: { row: StorageRow }) {
  const { state, label, why } = stateOf(row);
  return (
    <StateText state={state} why={why}>
      {label}
    </StateText>
  );
}

function RowSpace(row: StorageRow) {
  const usage = usageOf(row);
  return usage && <Space {...usage} />;
}

/** From the cluster's list, which keeps what a node last said before it went away. */
export function NodeStorages({ node }: { node: string }) {
  const query = useStorageRows();
  const columns: Column<StorageRow>[] = [
    {
      title: word('storage'),
      width: 22,
      cell: ({ storage, type }) => (
        <Named to={path`/nodes/${node}/${storage}`} name={storage} what={typeLabel(type)} />
      ),
    },
    { title: word('state'), cell: (row) => <RowState row={row} /> },
    { title: word('space'), width: 24, cell: (row) => <RowSpace {...row} /> },
    {
      title: t('latency'),
      width: 12,
      wideOnly: true,
      cell: (row) => !!row.active && !row.node_reason && <Latency {...row} />,
    },
    {
      title: t('checked'),
      width: 12,
      wideOnly: true,
      cell: ({ age }) => age !== undefined && <Ago time={query.dataUpdatedAt / 1000 - age} />,
    },
  ];
  const troubleFirst = (row: StorageRow) =>
    `${['failed', 'warning'].includes(stateOf(row).state) ? 0 : 1} ${row.storage}`;
  return (
    <Loaded query={query}>
      {(rows) => (
        <DataTable
          label={clusterText('storages')}
          columns={columns}
          rows={sortRows(
            rows.filter((row) => row.node === node),
            troubleFirst,
            false,
          )}
          rowKey={({ storage }) => storage}
          rowClass={(row) => (row.node_reason ? 'is-away' : undefined)}
          empty={<p className="dim">{t('noStorages')}</p>}
        />
      )}
    </Loaded>
  );
}
