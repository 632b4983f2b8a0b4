// Lost paths are one problem for each cause, such as a cable or a port of the array, as on the SAN page.
import type { Problem } from '../../api/types';
import type { Cause } from '../san/causes';
import { lunPage } from '../san/queries';
import { tellCause } from '../san/sentences';
import type { Trouble } from './model';
import { t } from './texts';

const OF_PATHS = ['LUN_DEGRADED', 'LUN_BROKEN', 'STORAGE_PATHS_LOST', 'STORAGE_LUN_BROKEN'];
const UNCHECKED = ['CHECK_FAILED', 'HEALTH_UNKNOWN'];

function follows({ code, node = '', lun, storage, object }: Problem, { nodes, luns }: Cause): boolean {
  if (!nodes.includes(node)) return false;
  if (OF_PATHS.includes(code)) return luns.some(({ wwid }) => wwid === lun);
  // The check of a volume group waits for its lost paths.
  const name = storage ?? object ?? '';
  return (
    UNCHECKED.includes(code) && (name === 'lvm' || luns.some(({ storages }) => storages?.includes(name)))
  );
}

const isExplained = ({ reports }: Trouble, causes: Cause[]) =>
  reports.length > 0 && reports.every((report) => causes.some((cause) => follows(report, cause)));

export function foldLostPaths(troubles: Trouble[], causes: Cause[]): Trouble[] {
  const effects = troubles.filter((trouble) => isExplained(trouble, causes));
  const ofCauses = causes.map((cause): Trouble => {
    const { title, advice } = tellCause(cause);
    const own = effects.filter(({ reports }) => reports.some((report) => follows(report, cause)));
    const [only, other] = cause.luns;
    return {
      key: title + advice,
      state: cause.isOutage ? 'failed' : 'warning',
      title,
      detail: advice,
      since: cause.since,
      action: { label: t('showPaths'), to: only && !other ? lunPage(only.wwid) : '/san' },
      places: ['/san'],
      reports: own.flatMap(({ reports }) => reports),
      alarms: own.flatMap(({ alarms = [] }) => alarms),
    };
  });
  return [...ofCauses, ...troubles.filter((trouble) => !effects.includes(trouble))];
}
