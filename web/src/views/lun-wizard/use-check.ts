import { useQuery } from '@tanstack/react-query';
import { request, type ApiError, type Params } from '../../api';
import { reasonText } from '../../i18n/reasons';
import { useDebounced } from '../../parts/debounce';
import { paramsOf, storageId, type Draft } from './model';
import type { SetupCheck } from './types';

export const SETUPS = '/cluster/lun-setups';

/** The dry run, shortly after the last change. The answer to an earlier draft is never returned. */
export function useCheck(draft: Draft) {
  const wanted = JSON.stringify(paramsOf(draft));
  const isSettled = useDebounced(wanted) === wanted;
  const { data, error, isFetching, refetch } = useQuery<SetupCheck, ApiError>({
    queryKey: ['lun-check', wanted],
    queryFn: ({ signal }) =>
      request('POST', SETUPS, { ...(JSON.parse(wanted) as Params), 'dry-run': true }, signal),
    enabled: isSettled && !!draft.wwid && !!draft.vgname && !!storageId(draft),
    gcTime: 0,
    staleTime: Infinity,
  });
  const objections: Record<string, string> = { ...error?.fields };
  for (const [field, text] of Object.entries(data?.errors ?? {}))
    objections[field] = reasonText(text, data?.errors_msg[field]);
  return {
    data,
    error,
    objections,
    isChecking: isFetching || (!data && !error),
    again: () => void refetch(),
  };
}

export type Check = ReturnType<typeof useCheck>;
