import type { ApiError } from '../../api/client';
import { list } from '../../i18n/format';
import { severityState, type Source } from '../ceph/sources';
import type { Health } from '../ceph/types';
import { onPage, type Trouble } from './model';
import { t } from './texts';

type Cluster = Source & { health?: Pick<Health, 'checks'>; error?: ApiError | null };

/** The nodes report only the checks that concern a storage. */
export function withCeph(troubles: Trouble[], { storage, storages, health, error }: Cluster): Trouble[] {
  const page = onPage('/ceph', 'Ceph', storage && `/ceph?storage=${storage}`);
  const own = troubles.filter((trouble) => storages.includes(trouble.storage ?? ''));
  const checks = health?.checks.filter(({ muted }) => !muted) ?? [];
  const effects = checks.map(({ code }) => own.find(({ reports }) => reports[0]?.code === code));
  const isOutage = !!error && ![0, 401, 403].includes(error.status) && storages.length > 0;
  // A storage that has failed tells of the outage itself, and the count beside Ceph then includes it.
  const failure = isOutage ? own.find(({ state }) => state === 'failed') : undefined;
  const isUnread = isOutage && !failure;
  return [
    ...troubles.map((trouble) => {
      if (effects.includes(trouble))
        return { ...trouble, ...page, reports: trouble.reports, detail: undefined };
      return trouble === failure ? { ...trouble, places: [...trouble.places, ...page.places] } : trouble;
    }),
    ...checks
      .filter((_, index) => !effects[index])
      .map(({ code, severity, summary }): Trouble => ({
        key: `${code}/${storage ?? ''}`,
        state: severityState(severity),
        title: `Ceph${storage ? ` (${storage})` : ''}: ${summary}`,
        ...page,
      })),
    ...(isUnread
      ? [
          {
            key: `ceph/${storage ?? ''}`,
            state: 'warning' as const,
            title: t('cephUnread', { storages: list(storages) }),
            detail: error.message,
            ...page,
          },
        ]
      : []),
  ];
}
