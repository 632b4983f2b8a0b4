import { useApi } from '../../api';
import type { StorageType } from '../../api/types';

export function useStorageTypes() {
  const { data, error } = useApi<{ types: StorageType[] }>('/schema', {}, { staleTime: Infinity });
  return { data: data?.types, error };
}
