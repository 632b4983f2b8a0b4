import { useEffect, useMemo, useRef } from 'react';
import { compareNames } from '../i18n/format';
import { refresh, useApi } from './queries';
import type { ClusterStatusRow, NodeRow, Problem } from './types';

export interface ClusterNode {
  name: string;
  online: boolean;
  local: boolean;
  ip?: string;
  since?: number;
  votes?: number;
}

export interface Cluster {
  /** Absent on a single node. */
  name?: string;
  quorate: boolean;
  /** As configured, with those of a quorum device. */
  expectedVotes?: number;
  /** The node that serves this page. */
  local: string;
  nodes: ClusterNode[];
}

function clusterOf(status: ClusterStatusRow[] = [], plain?: NodeRow[]): Cluster {
  const cluster = status.find((row) => row.type === 'cluster');
  const nodes: ClusterNode[] =
    plain?.map((row) => ({ name: row.node, online: row.status === 'online', local: false })) ??
    status
      .filter((row) => row.type === 'node')
      .map((row) => ({ ...row, online: !!row.online, local: !!row.local }));
  return {
    name: cluster?.name,
    quorate: !cluster || !!cluster.quorate,
    expectedVotes: cluster?.expected_votes,
    local: nodes.find((node) => node.local)?.name ?? 'localhost',
    nodes: nodes.sort((a, b) => compareNames(a.name, b.name)),
  };
}

export function useCluster(): Cluster {
  const status = useApi<ClusterStatusRow[]>('/cluster/status', {}, { staleTime: 60_000 });
  // The status needs Sys.Audit, but everybody may list the nodes.
  const needsPlain = status.isFetched && !status.data;
  const plain = useApi<NodeRow[]>(needsPlain ? '/nodes' : undefined);
  const problems = useApi<Problem[]>(needsPlain ? '/cluster/problems' : undefined).data;
  const lacksQuorum = problems?.some(({ code }) => code === 'NO_QUORUM');
  return useMemo(
    () => ({ ...clusterOf(status.data, plain.data), ...(lacksQuorum && { quorate: false }) }),
    [status.data, plain.data, lacksQuorum],
  );
}

/** Without Sys.Audit no event tells of a node that comes or goes. Use it once in the frame. */
export function usePollNodes() {
  const status = useApi<ClusterStatusRow[]>('/cluster/status', {}, { staleTime: 60_000 });
  const { data } = useApi<NodeRow[]>(
    status.isFetched && !status.data ? '/nodes' : undefined,
    {},
    { refetchInterval: 5000 },
  );
  const states = data?.map((row) => `${row.node} ${row.status}`).join();
  const before = useRef(states);
  useEffect(() => {
    if (before.current && states && before.current !== states) refresh();
    before.current = states;
  }, [states]);
}
