import { useQuery } from '@tanstack/react-query';
import { type ApiError, type Params, request } from '../../api';
import { useDebounced } from '../../parts/debounce';

/**
 * A POST that changes nothing, sent when the user stops typing. An answer is only returned for the current
 * parameters. It is not kept, because they may contain a key.
 */
export function useTrial<T>(route: string, params: Params, isWanted: boolean) {
  const key = JSON.stringify(params);
  const isSettled = useDebounced(key) === key;
  const query = useQuery<T, ApiError>({
    queryKey: ['trial', route, key],
    queryFn: ({ signal }) => request<T>('POST', route, params, signal),
    enabled: isWanted && isSettled,
    staleTime: Infinity,
    gcTime: 0,
  });
  return {
    data: query.error ? undefined : query.data,
    error: query.error,
    isRunning: isWanted && (query.isPending || query.isFetching),
    repeat: () => void query.refetch(),
  };
}

export type Trial<T> = ReturnType<typeof useTrial<T>>;
