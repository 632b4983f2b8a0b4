import { word } from '../i18n/words';
import type { State } from '../parts/state';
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
];
