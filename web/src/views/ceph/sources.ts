// The Ceph clusters that this node reaches, and their health.
import { queryOptions, useQuery } from '@tanstack/react-query';
import { ApiError, request, useApi } from '../../api';
import type { Schema } from '../../api/types';
import type { Health } from './types';

export const CEPH = '/nodes/localhost/ceph';

/** Ceph sends no events, so a page about Ceph keeps asking for as long as it can be seen. */
export const POLLED = {
  refetchInterval: () => !document.hidden && 10_000,
  refetchIntervalInBackground: true,
};

/** A cluster. Requests name it by `storage`, whose key they use. */
export type Source = Pick<Schema<'CephCluster'>, 'storage' | 'storages'>;

export const useSources = () => useApi<Schema<'CephCluster'>[]>(`${CEPH}/clusters`);

/** Never another cluster in place of the one that the address names. */
export const chooseSource = <T extends Source>(sources: T[], wanted: string) =>
  sources.find(({ storages }) => !wanted || storages.includes(wanted));

/** The last health that was read, and the error of an outage since then. */
export interface Reading {
  health?: Health;
  /** When `health` was read, in seconds. */
  time?: number;
  error?: ApiError;
}

const HEALTH = `${CEPH}/health`;

/** An outage keeps its first error. A query's own error would vanish at each new attempt. */
export const healthQuery = ({ storage }: Source) =>
  queryOptions<Reading>({
    queryKey: [HEALTH, { storage }],
    async queryFn({ client, queryKey, signal }) {
      try {
        const health = await request<Health>('GET', HEALTH, { storage, affects: true }, signal);
        return { health, time: Date.now() / 1000 };
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        const last = client.getQueryData<Reading>(queryKey);
        return last?.error?.status === error.status ? last : { ...last, error };
      }
    },
  });

export const useHealth = (source?: Source): Reading =>
  useQuery({ ...healthQuery(source ?? { storages: [] }), ...POLLED, enabled: !!source }).data ?? {};

export const severityState = (severity: string) => (severity === 'HEALTH_ERR' ? 'failed' : 'warning');
