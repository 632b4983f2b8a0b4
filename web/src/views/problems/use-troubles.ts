import { useMemo } from 'react';
import { type ApiError, useApi } from '../../api';
import type { Alarm, Problem } from '../../api/types';
import type { Attention } from '../../frame/places';
import { severityState, useHealth, useSources } from '../ceph/sources';
import type { Health } from '../ceph/types';
import { cellsOf, isBad, worstOf } from '../san/model';
import { useSan } from '../san/queries';
import type { San } from '../san/types';
import { useStorages } from '../storages/use-storages';
import { listTroubles, type Trouble, worstFirst } from './model';
import { t } from './texts';

/** Not each problem comes with an event. */
const POLLED = { refetchInterval: 15_000 };

const onPage = (to: string, name: string) => ({
  places: [to],
  reports: [],
  action: { label: t('open', { name }), to },
});

/** No single node can tell that the others see more of a LUN. */
function withSan(troubles: Trouble[], san?: San): Trouble[] {
  const known = new Set(troubles.flatMap(({ reports }) => reports.map(({ lun }) => lun)));
  const n = san?.luns.filter((lun) => !known.has(lun.wwid) && isBad(worstOf(cellsOf(lun, san.nodes)))).length;
  return n
    ? [...troubles, { key: 'san', state: 'warning', title: t('lunsDiffer', { n }), ...onPage('/san', 'SAN') }]
    : troubles;
}

/** The nodes report only the checks that concern a storage. */
function withCeph(troubles: Trouble[], health?: Health): Trouble[] {
  const checks = health?.checks.filter(({ muted }) => !muted) ?? [];
  const effects = checks.map(({ code }) => troubles.find(({ reports }) => reports[0]?.code === code));
  const page = onPage('/ceph', 'Ceph');
  return [
    ...troubles.map((trouble) =>
      effects.includes(trouble)
        ? { ...trouble, ...page, reports: trouble.reports, detail: undefined }
        : trouble,
    ),
    ...checks
      .filter((_, index) => !effects[index])
      .map(({ code, severity, summary }): Trouble => ({
        key: code,
        state: severityState(severity),
        title: `Ceph: ${summary}`,
        ...page,
      })),
  ];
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

export function useTroubles(): Trouble[] {
  const { storages } = useStorages();
  const { data: problems, error } = useApi<Problem[]>('/cluster/problems', {}, POLLED);
  const { data: alarms, error: alarmError } = useApi<Alarm[]>('/cluster/alarms', {}, POLLED);
  const san = useSan().data;
  const sources = useSources();
  const health = useHealth(sources.find((source) => source.storages.length > 0) ?? sources[0], {
    refetchInterval: ({ state }) => !!state.data && 60_000,
  }).data;
  return useMemo(() => {
    if (!storages || !(problems ?? error)) return worstFirst(listTroubles(storages ?? [], [], []));
    const listed = listTroubles(storages, problems ?? [], alarms ?? []);
    return worstFirst([...unread(error ?? alarmError), ...withCeph(withSan(listed, san), health)]);
  }, [storages, problems, error, alarms, alarmError, san, health]);
}

/** The count beside a view. The first page lists all problems, so it has no `place`. */
export const countOf = (place?: string) =>
  function useCount(): Attention | undefined {
    const troubles = useTroubles().filter(({ places }) => !place || places.includes(place));
    return troubles[0] && { state: troubles[0].state, count: troubles.length };
  };
