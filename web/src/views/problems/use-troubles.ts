import { useQueries } from '@tanstack/react-query';
import { useMemo } from 'react';
import { type ApiError, path, useApi } from '../../api';
import { usePermissions } from '../../api/obstacle';
import { hasPrivilege } from '../../api/permissions';
import { apiQuery } from '../../api/queries';
import type { Alarm, Problem, StorageGuests } from '../../api/types';
import type { Attention } from '../../frame/page';
import { healthQuery, useSources } from '../ceph/sources';
import { ROUND_MS, useDoctor } from '../cluster/use-doctor';
import { type Cause, findCauses } from '../san/causes';
import { cellsOf, isBad, worstOf } from '../san/model';
import { useSan } from '../san/queries';
import type { NodePorts } from '../san/types';
import type { Storage } from '../storages/model';
import { useStorages } from '../storages/use-storages';
import { withCeph } from './ceph';
import { foldLostNodes, isOffline } from './lost-nodes';
import {
  listTroubles,
  type Trouble,
  troublesOfDisabled,
  troublesOfDoctor,
  withFinding,
  worstFirst,
} from './model';
import { foldLostPaths } from './san';
import { t } from './texts';

/** Not each problem comes with an event. */
const POLLED = { refetchInterval: 15_000 };

/** No single node can tell whose fault a lost path is, or that the others see more of a LUN. */
function useSanCauses(): Cause[] {
  const san = useSan().data;
  const hasFault = !!san?.luns.some((lun) => isBad(worstOf(cellsOf(lun, san.nodes))));
  const ports = useApi<NodePorts[]>(hasFault ? '/cluster/ports' : undefined).data;
  return useMemo(() => (san ? findCauses(san, ports ?? []) : []), [san, ports]);
}

/** A list that can't be read must not look like an empty one. The frame tells of a lost connection. */
const unread = (error: ApiError | null): Trouble[] =>
  error && ![0, 401, 403].includes(error.status)
    ? [
        {
          key: 'unread',
          state: 'warning',
          title: t('unread'),
          detail: error.message,
          places: [],
          reports: [],
        },
      ]
    : [];

/** The daemon does not check a disabled storage. */
function useDisabledInUse(storages: Storage[] = []): Trouble[] {
  const disabled = storages.filter(({ rows }) => rows.some(({ state }) => state === 'disabled'));
  return useQueries({
    queries: disabled.map(({ id }) => ({
      ...apiQuery<StorageGuests>(path`/storage/${id}/guests`),
      refetchInterval: ROUND_MS,
    })),
    combine: (answers) =>
      disabled.flatMap((storage, index) => troublesOfDisabled(storage, answers[index]?.data)),
  });
}

function useCephClusters() {
  const sources = useSources().data?.filter(({ enabled }) => enabled) ?? [];
  return useQueries({
    queries: sources.map((source) => ({ ...healthQuery(source), refetchInterval: ROUND_MS })),
    combine: (answers) => sources.map((source, at) => ({ ...source, ...answers[at]?.data })),
  });
}

export function useTroubles(): Trouble[] {
  const { storages } = useStorages();
  const { data: problems, error } = useApi<Problem[]>('/cluster/problems', {}, POLLED);
  const { data: alarms, error: alarmError } = useApi<Alarm[]>('/cluster/alarms', {}, POLLED);
  const permissions = usePermissions();
  // The slow checks start once the list has arrived, and nothing waits for them.
  const mayAsk = (privilege: string, on: string) =>
    !!(problems ?? error) && !!permissions && hasPrivilege(permissions, privilege, on);
  const { data: findings, error: doctorError } = useDoctor('/cluster/doctor', mayAsk('Sys.Audit', '/'), {
    staleTime: ROUND_MS,
  });
  const disabled = useDisabledInUse(mayAsk('Datastore.Allocate', '/storage') ? storages : []);
  const clusters = useCephClusters();
  return useMemo(() => {
    if (!storages || !(problems ?? error)) return worstFirst(listTroubles(storages ?? [], [], []));
    const listed = listTroubles(storages, problems ?? [], alarms ?? []);
    const known = clusters.reduce(withCeph, listed);
    return worstFirst([
      ...unread(error ?? alarmError ?? doctorError),
      ...known.map((trouble) => withFinding(trouble, findings ?? [])),
      ...disabled,
      ...troublesOfDoctor(findings ?? [], known),
    ]);
  }, [storages, problems, error, alarms, alarmError, clusters, findings, doctorError, disabled]);
}

/** One for each cause, or the troubles of one storage. */
export function useCauses(storage?: string): Trouble[] {
  const troubles = useTroubles();
  const sanCauses = useSanCauses();
  const hasLostNode = !storage && troubles.some(({ reports }) => reports.some(isOffline));
  const { data } = useApi<Problem[]>(
    hasLostNode ? '/cluster/problems' : undefined,
    { affects: true },
    POLLED,
  );
  if (storage) return troubles.filter((trouble) => trouble.storage === storage);
  return worstFirst(foldLostPaths(foldLostNodes(troubles, data), sanCauses));
}

/** The count beside a view. The first page lists all problems, so it has no `place`. */
export const countOf = (place?: string) =>
  function useCount(): Attention | undefined {
    const troubles = useCauses().filter(({ places }) => !place || places.includes(place));
    return troubles[0] && { state: troubles[0].state, count: troubles.length };
  };
