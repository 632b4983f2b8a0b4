import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { request, useCluster, type ApiError } from '../../api';
import { useStorageRows } from '../storages/use-storages';
import { problemsOf } from './model';
import type { Finding } from './types';

const RECHECK_MS = 30_000;

/**
 * The doctor tries every storage, which itself causes events. So it is not asked after each event,
 * but when a node or a storage gets into trouble or out of it, and regularly while it finds a problem.
 */
export function useDoctor(route: string, enabled = true) {
  const { nodes } = useCluster();
  const storages = useStorageRows();
  const troubled = storages.data
    ?.filter((row) => row.reason ?? row.node_reason)
    .map((row) => [row.node, row.storage, row.state]);
  return useQuery<Finding[], ApiError>({
    queryKey: ['doctor', route, nodes.map(({ online }) => online), troubled],
    queryFn: ({ signal }) => request('GET', route, {}, signal),
    enabled: enabled && nodes.length > 0 && storages.isFetched,
    placeholderData: keepPreviousData,
    refetchOnWindowFocus: false,
    refetchInterval: ({ state }) => (state.error || problemsOf(state.data ?? []).length > 0) && RECHECK_MS,
    gcTime: 0,
  });
}
