// What the server knows is cached by path. Events mark paths as changed (live.ts).
import {
  hashKey,
  QueryClient,
  queryOptions,
  useMutation,
  useQueries,
  useQuery,
  type UseQueryOptions,
} from '@tanstack/react-query';
import { useState } from 'react';
import { type ApiError, type Params, request } from './client';

export const queryClient = new QueryClient({
  defaultOptions: {
    // A management network often has no route to the internet, which browsers report as being offline.
    queries: { staleTime: 5000, retry: false, networkMode: 'always' },
    mutations: { networkMode: 'always' },
  },
});

export type Options<T> = Pick<
  UseQueryOptions<T, ApiError>,
  'refetchInterval' | 'refetchIntervalInBackground' | 'staleTime' | 'gcTime' | 'enabled'
>;

/** Failures that can pass without an event: no answer, a timeout, a node that cannot be reached. */
export const TEMPORARY = [0, 502, 503, 504, 595];

export const apiQuery = <T>(route: string, params: Params = {}) =>
  queryOptions<T, ApiError>({
    queryKey: [route, params],
    queryFn: ({ signal }) => request<T>('GET', route, params, signal),
    refetchInterval: ({ state }) => (state.error && TEMPORARY.includes(state.error.status) ? 5000 : false),
  });

/** A live GET; nothing is asked while `route` is undefined. After an error, `data` is the last answer. */
export const useApi = <T>(route: string | undefined, params?: Params, options?: Options<T>) =>
  useQuery({ ...apiQuery<T>(route ?? '', params), enabled: route !== undefined, ...options });

export const useApiEach = <T>(routes: string[], params?: Params) =>
  useQueries({ queries: routes.map((route) => apiQuery<T>(route, params)) });

const queued = new Set<string>();

/**
 * Asks again for the matching paths. A request under way may miss the change, so another one follows it.
 * It is not cancelled, or a stream of events would keep a slow list from ever arriving.
 */
export function refresh(matches: (route: string) => boolean = () => true) {
  for (const query of queryClient.getQueryCache().getAll()) {
    const { queryKey, queryHash } = query;
    const route = String(queryKey[0]);
    if (!route.startsWith('/') || !matches(route) || queued.has(queryHash)) continue;
    const ask = () => {
      queued.delete(queryHash);
      void queryClient.invalidateQueries({ queryKey, exact: true });
    };
    queued.add(queryHash);
    if (query.state.fetchStatus === 'fetching' && query.promise) query.promise.then(ask, ask);
    else ask();
  }
}

/**
 * There are no optimistic updates: things are what the daemon says they are.
 * A change is not sent again while it is under way. A double click is faster than the page can disable its button.
 */
export function useChange<Result, Argument = void>(
  change: (argument: Argument) => Promise<Result>,
  onDone?: (result: Result) => void,
) {
  const [underWay] = useState(() => new Set<string>());
  const mutation = useMutation<Result, ApiError, Argument>({
    mutationFn: change,
    onSuccess: (result) => onDone?.(result),
    onSettled(_result, _error, argument) {
      underWay.delete(hashKey([argument]));
      refresh((route) => route !== '/schema');
    },
  });
  const mutate: typeof mutation.mutate = (...args) => {
    const key = hashKey([args[0]]);
    if (underWay.has(key)) return;
    underWay.add(key);
    mutation.mutate(...args);
  };
  return { ...mutation, mutate };
}
