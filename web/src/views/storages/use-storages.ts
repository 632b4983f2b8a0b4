import { useApi } from '../../api';
import { apiQuery, queryClient } from '../../api/queries';
import type { Definition, StorageStatus } from '../../api/types';
import { language } from '../../i18n';
import { loadedPhrases } from '../../i18n/reasons';
import { groupStorages, type Storage } from './model';

const WITH_GUESTS = { affects: true };

let cached: { inputs: unknown[]; storages: Storage[] } | undefined;

/** Several components need the list; useMemo would compute it for each of them. */
function groupOnce(rows: StorageStatus[], definitions?: Definition[]): Storage[] {
  const inputs = [rows, definitions, language.get(), loadedPhrases.get()];
  if (!cached?.inputs.every((input, index) => input === inputs[index])) {
    cached = { inputs, storages: groupStorages(rows, definitions) };
  }
  return cached.storages;
}

/** No event tells that a node that was merely slow has answered. */
export const useStorageRows = () =>
  useApi<StorageStatus[]>('/cluster/storages', WITH_GUESTS, {
    refetchInterval: ({ state }) => (state.data?.some((row) => row.node_reason) ? 5000 : false),
  });

export function useStorages() {
  const rows = useStorageRows();
  const definitions = useApi<Definition[]>('/storage');
  return { storages: rows.data && groupOnce(rows.data, definitions.data), error: rows.error };
}

/** Every view needs these answers. */
export const prefetchStorages = () =>
  Promise.all(
    [
      apiQuery('/cluster/storages', WITH_GUESTS),
      apiQuery('/storage'),
      apiQuery('/cluster/status'),
      apiQuery('/cluster/problems'),
      apiQuery('/access/permissions'),
    ].map((query) => queryClient.prefetchQuery(query)),
  );
