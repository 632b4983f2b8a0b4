import { useIsFetching, useQuery } from '@tanstack/react-query';
import { useCallback } from 'react';
import { request, useApi, useCluster, type ApiError } from '../../api';
import { type Options, queryClient } from '../../api/queries';
import { isProblem } from '../problems/model';
import { useStorageRows } from '../storages/use-storages';
import { EndedProblems } from './ended-problems';
import type { Finding } from './types';

const RECHECK_MS = 30_000;
const RECHECKS = 10;
export const ROUND_MS = 60_000;
const SOON_MS = 1000;

/** By route: when the last run began, what was known then, and how long to rest after it. */
const lastRuns = new Map<string, { begun: number; signs: string; restMs: number; repeats: number }>();
const ended = new EndedProblems();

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
 * but when a node or a storage gets into trouble or out of it, and when the user comes back to the page.
 * While it finds a problem, it is repeated for a few minutes, in which somebody may mend that.
 * A run is never aborted, since the nodes would go on with it. The slower they are, the longer they rest.
 */
export function useDoctor(route: string, enabled = true, options?: Options<Finding[]>) {
  const { nodes } = useCluster();
  const storages = useStorageRows();
  const troubled = storages.data
    ?.filter((row) => row.reason ?? row.node_reason ?? row.state === 'disabled')
    .map((row) => [row.node, row.storage, row.state]);
  const { data: problems, dataUpdatedAt } = useApi<Finding[]>('/cluster/problems');
  const listed = problems?.map(({ code }) => code);
  if (problems) ended.note(problems, dataUpdatedAt);
  const select = useCallback(
    (findings: Finding[]) =>
      problems ? ended.omitFrom(findings, lastRuns.get(route)?.begun ?? 0) : findings,
    [problems, route],
  );
  const signs = JSON.stringify([nodes.map(({ online }) => online), troubled, [...new Set(listed)].sort()]);
  return useQuery<Finding[], ApiError>({
    queryKey: ['doctor', route],
    async queryFn() {
      await volumesListed();
      const begun = Date.now();
      const last = lastRuns.get(route);
      const repeats = last?.signs === signs ? last.repeats + 1 : 0;
      return request<Finding[]>('GET', route).finally(() => {
        const restMs = Math.min(SOON_MS + 3 * (Date.now() - begun), RECHECK_MS);
        lastRuns.set(route, { begun, signs, restMs, repeats });
      });
    },
    enabled: enabled && nodes.length > 0 && storages.isFetched,
    refetchOnWindowFocus: ({ state }) => Date.now() - state.dataUpdatedAt > ROUND_MS && 'always',
    refetchInterval({ state }) {
      const last = lastRuns.get(route);
      if (last && last.signs !== signs) return last.restMs;
      const hasProblem = !!state.error || !!state.data?.some(isProblem);
      return hasProblem && (last?.repeats ?? 0) < RECHECKS && RECHECK_MS;
    },
    select,
    gcTime: 0,
    ...options,
  });
}

/** Until its first answer, a list without problems proves nothing. */
export const useIsFirstCheck = () =>
  useIsFetching({ queryKey: ['doctor'], predicate: ({ state }) => !state.data }) > 0;
