// Which Ceph clusters there are: that of the node's ceph.conf, and those that storages name by their monitors.
import { useApi } from '../../api';
import { apiQuery, type Options } from '../../api/queries';
import type { Definition, Health } from './types';

export const CEPH = '/nodes/localhost/ceph';
/** Ceph sends no events, and storaged only reports the checks that concern its storages. */
export const POLLED = { refetchInterval: 10_000 };

export interface Source {
  /** The storage whose monitors and key are used; absent for the node's own cluster. */
  storage?: string;
  storages: string[];
}

/** The own cluster comes first. */
export function sourcesOf(definitions: Definition[]): Source[] {
  const byMonitors = new Map<string, Source>([['', { storages: [] }]]);
  for (const { storage, type, monhost } of definitions) {
    if (type !== 'rbd' && type !== 'cephfs') continue;
    const monitors =
      typeof monhost === 'string'
        ? monhost
            .split(/[\s,;]+/)
            .sort()
            .join()
        : '';
    const source = byMonitors.get(monitors) ?? { storage, storages: [] };
    source.storages.push(storage);
    byMonitors.set(monitors, source);
  }
  return [...byMonitors.values()];
}

/** Never another cluster in place of the one that the address names. */
export const chooseSource = (sources: Source[], wanted: string) =>
  sources.find(({ storages }) => !wanted || storages.includes(wanted));

export const useSources = () => sourcesOf(useApi<Definition[]>('/storage').data ?? []);

const HEALTH = `${CEPH}/health`;
const healthParams = (source?: Source) => ({ storage: source?.storage, affects: true });

export const healthQuery = (source: Source) => apiQuery<Health>(HEALTH, healthParams(source));

export const useHealth = (source: Source | undefined, options?: Options<Health>) =>
  useApi<Health>(source && HEALTH, healthParams(source), options);

export const severityState = (severity: string) => (severity === 'HEALTH_ERR' ? 'failed' : 'warning');
