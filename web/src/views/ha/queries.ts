import { path, useApi } from '../../api';
import type { Schema } from '../../api/types';
import type { Guest } from '../guests/queries';

export type Status = Schema<'HaStatusRow'>;
export type Resource = Schema<'HaResource'>;
export type Outlook = Schema<'HaOutlook'>;

/** What changing HA takes. */
export const CONSOLE = { privilege: 'Sys.Console' };

// No event tells that a node has fallen silent, or how much memory it has. The plan asks every node, so it is polled less often.
export const useStatus = () => useApi<Status[]>('/cluster/ha/status/current', {}, { refetchInterval: 2000 });
export const useOutlook = () => useApi<Outlook>('/cluster/ha/plan', {}, { refetchInterval: 10_000 });
export const useResources = () => useApi<Resource[]>('/cluster/ha/resources');
export const useGroups = () => useApi<Schema<'HaGroup'>[]>('/cluster/ha/groups');

export function useStatusOf(wanted: Status['type']) {
  const { data, error } = useStatus();
  return { data: data?.filter(({ type }) => type === wanted), error };
}

export const resourceOf = ({ id, name = id }: Guest, resources: Resource[] = []) =>
  resources.find(({ sid, domain }) =>
    domain ? domain === name : sid === `vm:${id}` || sid === `vm:${name}`,
  );

/** HA's dry run of a move to each node. It is about this moment, so it is not kept for the next dialog. */
export const useTargets = (sid: string | undefined, online: boolean) =>
  useApi<{ node: string; reason?: string }[]>(
    sid && path`/cluster/ha/resources/${sid}/targets`,
    { online },
    { gcTime: 0 },
  );
