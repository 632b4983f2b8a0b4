import type { Forecast, Sample, Volume } from '../../api/types';
import { DAY } from '../../i18n/format';
import type { Point } from '../../parts/chart';
import { guestLabel } from '../storages/names';

export const pointsOf = (samples: Sample[] = [], figure: 'used' | 'latency'): Point[] =>
  samples.flatMap(({ time, [figure]: value }) => (value === undefined ? [] : [{ time, value }]));

/** The finest timeframe that covers a history of this many seconds. */
export const timeframeFor = (span = 0) =>
  span <= 3600 ? 'hour' : span <= DAY ? 'day' : span <= 7 * DAY ? 'week' : 'month';

/** Where the usage will be after `ahead` seconds, or where it reaches the top or bottom before that. */
export function project(from: Point, { growth }: Forecast, total: number, ahead: number): Point | undefined {
  if (growth === undefined) return undefined;
  const value = Math.min(Math.max(from.value + (growth * ahead) / DAY, 0), total);
  return { time: from.time + (growth ? ((value - from.value) / growth) * DAY : ahead), value };
}

export function biggestGuests(volumes: Volume[], count: number): [label: string, bytes: number][] {
  const guests = new Map<number | string, [string, number]>();
  for (const { vmid, guest, size = 0, used = size } of volumes) {
    const id = guest?.guest ?? guest?.vmid ?? vmid;
    if (!id) continue;
    const [label, bytes] = guests.get(id) ?? [String(id), 0];
    guests.set(id, [(guest && guestLabel(guest)) || label, bytes + used]);
  }
  return [...guests.values()].sort((a, b) => b[1] - a[1]).slice(0, count);
}
