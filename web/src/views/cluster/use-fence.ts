import { useApi, useCluster } from '../../api';
import type { Schema } from '../../api/types';

/** The daemon repeats an unfinished fence by itself. */
const isUnfinished = ({ state }: { state: string }) => ['fencing', 'incomplete'].includes(state);

export function useFence(name: string) {
  const { data } = useApi<Schema<'Fencing'>>(
    useCluster().name && '/cluster/fence',
    {},
    { refetchInterval: ({ state }) => !!state.data?.nodes.some(isUnfinished) && 5000 },
  );
  return data?.nodes.find(({ node }) => node === name);
}
