import { expect, test } from 'vitest';
import { openChecks, upMarks, verdict } from './model';
import { chooseSource } from './sources';
import type { Check } from './types';

const check = (code: string, more: Partial<Check> = {}): Check => ({
  code,
  severity: 'HEALTH_WARN',
  summary: '',
  count: 1,
  muted: false,
  repairable: false,
  meaning: '',
  advice: '',
  storages: ['vm'],
  pools: [],
  detail: [],
  ...more,
});
const active = { storage: 'vm', state: 'active', active: 1 } as const;

test('storages are said to work only if all nodes say so', () => {
  expect(verdict([check('OSD_DOWN')], [active])).toEqual(['warning', '1 check, all storages work']);
  expect(verdict([check('OSD_DOWN')], [active, { ...active, state: 'unknown', active: 0 }])[1]).toBe(
    '1 check',
  );
  expect(verdict([check('OSD_DOWN')], [])[1]).toBe('1 check');
});

test('a full pool is trouble although its storage answers, even if muted', () => {
  expect(verdict([check('POOL_FULL')], [active])).toEqual(['failed', '1 check, in trouble: vm']);
  expect(verdict([check('POOL_FULL', { muted: true })], [active])[0]).toBe('failed');
});

test('what blocks guests comes first, and muted checks get no card', () => {
  const checks = [
    check('A'),
    check('B', { muted: true }),
    check('C', { severity: 'HEALTH_ERR' }),
    check('PG_AVAILABILITY'),
  ];
  expect(openChecks(checks).map(({ code }) => code)).toEqual(['PG_AVAILABILITY', 'C', 'A']);
});

test('one OSD of 500 that is down has a mark', () => {
  expect(upMarks(499, 500).filter((state) => state === 'gone')).toHaveLength(1);
});

test('a storage that is gone does not lead to another cluster', () => {
  const own = { storages: ['a'] };
  expect(chooseSource([own], '')).toBe(own);
  expect(chooseSource([own], 'removed')).toBeUndefined();
});
