import { useApi, useCluster } from '../../api';
import type { Schema } from '../../api/types';

export function useFence(name: string) {
  const { data } = useApi<Schema<'Fencing'>>(useCluster().name && '/cluster/fence');
  return data?.nodes.find(({ node }) => node === name);
}
