import { compareNames, list } from '../../i18n/format';
import type { State } from '../../parts/state';
import { severityState } from './sources';
import { t } from './texts';
import type { Check, Evidence, StorageRow } from './types';

/** With these a storage may still answer while its guests hang. */
const BLOCKING = ['POOL_FULL', 'OSD_FULL', 'PG_AVAILABILITY', 'STORAGED_BLOCKLISTED'];

const isError = (check: Check) => severityState(check.severity) === 'failed';
export const blocksGuests = (check: Check) => BLOCKING.includes(check.code);

/** Those that are not muted, worst first. */
export function openChecks(checks: Check[]): Check[] {
  const rank = (check: Check) => (blocksGuests(check) ? 0 : isError(check) ? 1 : check.repairable ? 3 : 2);
  return checks
    .filter(({ muted }) => !muted)
    .sort((a, b) => rank(a) - rank(b) || compareNames(a.code, b.code));
}

/** "2 checks, all storages work", but only if that is known. `rows` are the storages on this cluster. */
export function verdict(
  checks: Check[],
  rows: Pick<StorageRow, 'storage' | 'state' | 'active'>[],
): [State, string] {
  const open = openChecks(checks);
  const blocking = checks.filter(blocksGuests);
  const failing = new Set([
    ...blocking.flatMap((check) => check.storages),
    ...rows.filter(({ state }) => state === 'unresponsive' || state === 'broken').map((row) => row.storage),
  ]);
  const values = { checks: t('checks', { n: open.length }), storages: list([...failing]) };
  if (failing.size > 0) return ['failed', t('someFail', values)];
  if (open.length === 0) return ['ok', t('healthy')];
  const enabled = rows.filter(({ state }) => state !== 'disabled');
  const allWork = blocking.length === 0 && enabled.length > 0 && enabled.every(({ active }) => active);
  return [open.some(isError) ? 'failed' : 'warning', allWork ? t('allWork', values) : values.checks];
}

export function tellFound(evidence: Evidence): string {
  const kinds = Object.entries({ RBD: evidence.rbd, CephFS: evidence.cephfs, RGW: evidence.rgw });
  const parts = kinds.filter(([, n]) => n > 0).map(([kind, n]) => t('ofKind', { n, kind }));
  if (evidence.other > 0) parts.push(t('ofUnknown', { n: evidence.other, name: evidence['other-example'] }));
  else parts.push(t(parts.length > 0 ? 'noOthers' : 'nothing'));
  return parts.join(', ');
}

/** At most `limit` marks. One that is down is never rounded away. */
export function upMarks(up: number, all: number, limit = 24): State[] {
  const length = Math.min(all, limit);
  return Array.from({ length }, (_, index) => (index < Math.floor((up * length) / all) ? 'ok' : 'gone'));
}
