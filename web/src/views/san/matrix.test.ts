import { expect, test } from 'vitest';
import { moveCursor } from './cursor';
import { exampleSan } from './example';
import { isOnSan, portName, shortNames } from './model';
import { layOut, lunRows, ranksOf, sortLuns, type Ranks } from './rows';
import type { San } from './types';

const shown = (san: San, bundles: string[] = [], held?: Ranks) =>
  layOut(sortLuns(lunRows(san), held), { ports: [], bundles }).map((row) =>
    row.kind === 'lun' ? row.lun.name : row.key,
  );
const withFault = (luns: number) =>
  exampleSan({ luns, isLost: ({ lun, node, host }) => lun === 2 && node === 'hv03' && host === 1 }).san;

test('the worst LUN comes first', () => {
  expect(shown(withFault(3))).toEqual(['db-2', 'db-1', 'db-3']);
  expect(shown(withFault(64)).slice(0, 5)).toEqual(['attention', 'db-2', 'allUp', 'db-1', 'db-3']);
});

test('a held order survives a fault and a new LUN', () => {
  const { san } = exampleSan({ luns: 64 });
  expect(shown(withFault(65), [], ranksOf(lunRows(san)))).toEqual([...shown(san), 'db-65']);
});

test('a thousand healthy LUNs fold into their storages', () => {
  const san = withFault(1000);
  san.luns.forEach((lun, index) => (lun.storages = [index < 120 ? 'prod' : 'test']));
  expect(shown(san)).toEqual(['attention', 'db-2', 'allUp', 'bundle prod', 'bundle test']);
  expect(shown(san, ['prod'])).toHaveLength(5 + 119);
});

test('the cursor stops at the edges, and n wraps around to the next problem', () => {
  const rows = lunRows(withFault(3));
  const corner = { row: 2, column: 2 };
  expect(moveCursor(rows, 3, corner, 'ArrowDown')).toEqual(corner);
  expect(moveCursor(rows, 3, corner, 'Home')).toEqual({ row: 2, column: 0 });
  expect(moveCursor(rows, 3, corner, 'n')).toEqual({ row: 1, column: 2 });
  expect(moveCursor(rows, 3, corner, 'Tab')).toBeUndefined();
});

test('column heads drop the common part but keep numbers whole', () => {
  expect(shortNames(['hv01', 'hv02'])).toEqual({ prefix: 'hv', short: ['01', '02'] });
  expect(shortNames(['n1', 'n10']).short).toEqual(['1', '10']);
  expect(shortNames(['east', 'west']).short).toEqual(['east', 'west']);
});

test('only a WWPN gets colons', () => {
  expect(portName('500507680c1101aa')).toBe('50:05:07:68:0c:11:01:aa');
  expect(portName('10.0.0.1:3260')).toBe('10.0.0.1:3260');
});

test('a disk inside a node is not part of the SAN', () => {
  const lun = exampleSan({ nodes: 1 }).lun(1);
  expect(isOnSan({ ...lun, transport: 'nvme' })).toBe(true);
  Object.assign(lun.nodes.hv01 ?? {}, { n_paths: 1 });
  expect(isOnSan({ ...lun, transport: 'nvme' })).toBe(false);
});
