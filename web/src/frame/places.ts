import { word } from '../i18n/words';
import type { State } from '../parts/state';
import { useCephAttention } from '../views/ceph/sources';
import { useClusterAttention } from '../views/cluster/attention';
import { useSanAttention } from '../views/san/queries';
import { useTaskAttention } from '../views/tasks/queries';
import { useStorageAttention } from '../views/storages/use-storages';

export interface Attention {
  state: State;
  count: number;
}

export interface Place {
  path: string;
  label: () => string;
  useAttention?: () => Attention | undefined;
}

/** The views under "Datacenter". */
export const PLACES: Place[] = [
  { path: '/storage', label: () => word('storage'), useAttention: useStorageAttention },
  { path: '/san', label: () => 'SAN', useAttention: useSanAttention },
  { path: '/ceph', label: () => 'Ceph', useAttention: useCephAttention },
  { path: '/tasks', label: () => word('tasks'), useAttention: useTaskAttention },
  { path: '/cluster', label: () => word('cluster'), useAttention: useClusterAttention },
];
