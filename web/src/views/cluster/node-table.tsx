import { path, useApi, useCluster, type ClusterNode } from '../../api';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { DataTable, type Column } from '../../parts/data-table';
import { Named, StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { useStorageRows } from '../storages/use-storages';
import { NodeStateText, useNodeState } from './node-state';
import { t } from './texts';
import type { Finding, StorageRow, Workers } from './types';

export function NodeState({ node }: { node: ClusterNode }) {
  const silent = useStorageRows().data?.find(
    (row) => row.node === node.name && row.state !== 'disabled' && row.node_reason,
  );
  const since = node.online ? silent?.node_since : (node.since ?? silent?.node_since);
  const state = useNodeState(node);
  const isAway = state === 'offline' || state === 'silent';
  return <NodeStateText state={state} why={isAway && since && <Ago time={since} />} />;
}

function Hanging({ node }: { node: string }) {
  const { data, isError } = useApi<Workers>(path`/nodes/${node}/workers`);
  if (!data || isError) return null;
  if (data.abandoned === 0) return <span className="dim">{word('none')}</span>;
  return (
    <StateText state="warning">
      {word('partOf', { part: data.abandoned, whole: data.max_abandoned })}
    </StateText>
  );
}

function Clock({ finding }: { finding?: Finding }) {
  if (!finding) return null;
  if (finding.severity === 'ok') return t('inSync');
  return (
    <StateText state="warning" why={reasonText(finding.summary, finding.summary_msg)}>
      {t('differs')}
    </StateText>
  );
}

export function NodeTable({ findings = [] }: { findings?: Finding[] }) {
  const { nodes } = useCluster();
  const { data: all = [] } = useStorageRows();
  const rowsOf = ({ name }: ClusterNode) =>
    all.filter(({ node, state }) => node === name && state !== 'disabled');
  const tellActive = (rows: StorageRow[]) =>
    rows.some((row) => row.node_reason)
      ? word('unknown')
      : t('active', { n: rows.filter((row) => row.active).length, all: rows.length });
  const columns: Column<ClusterNode>[] = [
    { title: word('node'), cell: ({ name }) => <Named to={path`/nodes/${name}`} name={name} /> },
    { title: word('state'), cell: (node) => <NodeState node={node} /> },
    { title: t('votes'), width: 8, wideOnly: true, cell: ({ votes }) => votes },
    { title: t('address'), wideOnly: true, cell: ({ ip }) => ip },
    { title: t('storages'), cell: (node) => tellActive(rowsOf(node)) },
    { title: t('hanging'), wideOnly: true, cell: ({ name, online }) => online && <Hanging node={name} /> },
    {
      title: t('clock'),
      wideOnly: true,
      cell: ({ name }) => (
        <Clock finding={findings.find(({ node, check }) => node === name && check === 'clock')} />
      ),
    },
  ];
  return (
    <DataTable
      label={word('nodes')}
      columns={columns}
      rows={nodes.length > 0 ? nodes : undefined}
      rowKey={({ name }) => name}
      rowClass={({ online }) => (online ? undefined : 'is-away')}
    />
  );
}
