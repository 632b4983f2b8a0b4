import { word } from '../i18n/words';
import type { State } from '../parts/state';
import { countOf } from '../views/problems/use-troubles';
import { useTaskAttention } from '../views/tasks/queries';
import { t } from './texts';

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
  { path: '/storage', label: () => word('storage'), useAttention: countOf() },
  { path: '/san', label: () => 'SAN', useAttention: countOf('/san') },
  { path: '/ceph', label: () => 'Ceph', useAttention: countOf('/ceph') },
  { path: '/guests', label: () => t('guests') },
  { path: '/ha', label: () => t('ha'), useAttention: countOf('/ha') },
  { path: '/tasks', label: () => word('tasks'), useAttention: useTaskAttention },
  { path: '/cluster', label: () => word('cluster'), useAttention: countOf('/cluster') },
  { path: '/access', label: () => t('access') },
  { path: '/notifications', label: () => t('notifications') },
];
