import { useCluster } from '../../api';

/** Counts offline nodes. The doctor is not asked for this, because it writes to every shared storage. */
export function useClusterAttention() {
  const { nodes, quorate } = useCluster();
  const count = nodes.filter(({ online }) => !online).length;
  return count > 0 ? ({ state: quorate ? 'warning' : 'failed', count } as const) : undefined;
}
