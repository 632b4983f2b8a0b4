import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { request, useApi, useCluster, type ApiError } from '../../api';
import { type Options, queryClient } from '../../api/queries';
import { isProblem } from '../problems/model';
import { useStorageRows } from '../storages/use-storages';
import type { Finding } from './types';

const RECHECK_MS = 30_000;
export const ROUND_MS = 60_000;

/** The doctor lists all volumes, too, and would slow down the list that the user waits for. */
async function volumesListed() {
  await new Promise((resolve) => setTimeout(resolve)); // the page that is being drawn asks first
  const lists = queryClient.getQueryCache().findAll({
    fetchStatus: 'fetching',
    predicate: ({ queryKey }) => /\/(content|uses)$/.test(String(queryKey[0])),
  });
  await Promise.allSettled(lists.flatMap(({ promise }) => promise ?? []));
}

/**
 * The doctor tries every storage, which itself causes events. So it is not asked after each event,
 * but when a node or a storage gets into trouble or out of it, and regularly: more often while it finds a problem.
 */
export function useDoctor(route: string, enabled = true, options?: Options<Finding[]>) {
  const { nodes } = useCluster();
  const storages = useStorageRows();
  const troubled = storages.data
    ?.filter((row) => row.reason ?? row.node_reason ?? row.state === 'disabled')
    .map((row) => [row.node, row.storage, row.state]);
  const listed = useApi<Finding[]>('/cluster/problems').data?.map(({ code }) => code);
  return useQuery<Finding[], ApiError>({
    queryKey: ['doctor', route, nodes.map(({ online }) => online), troubled, [...new Set(listed)].sort()],
    queryFn: ({ signal }) => volumesListed().then(() => request('GET', route, {}, signal)),
    enabled: enabled && nodes.length > 0 && storages.isFetched,
    placeholderData: keepPreviousData,
    refetchOnWindowFocus: false,
    refetchInterval: ({ state }) => (state.error || state.data?.some(isProblem) ? RECHECK_MS : ROUND_MS),
    gcTime: 0,
    ...options,
  });
}
