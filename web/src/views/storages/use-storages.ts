import { useApi } from '../../api';
import type { Definition, StorageStatus } from '../../api/types';
import { language } from '../../i18n';
import { groupStorages, type Storage } from './model';

let cached: { inputs: unknown[]; storages: Storage[] } | undefined;

/** Several components need the list; useMemo would compute it for each of them. */
function groupOnce(rows: StorageStatus[], definitions?: Definition[]): Storage[] {
  const inputs = [rows, definitions, language.get()];
  if (!cached?.inputs.every((input, index) => input === inputs[index])) {
    cached = { inputs, storages: groupStorages(rows, definitions) };
  }
  return cached.storages;
}

/** No event tells that a node that was merely slow has answered. */
export const useStorageRows = () =>
  useApi<StorageStatus[]>(
    '/cluster/storages',
    { affects: true },
    {
      refetchInterval: ({ state }) => (state.data?.some((row) => row.node_reason) ? 5000 : false),
    },
  );

export function useStorages() {
  const rows = useStorageRows();
  const definitions = useApi<Definition[]>('/storage');
  return { storages: rows.data && groupOnce(rows.data, definitions.data), error: rows.error };
}
