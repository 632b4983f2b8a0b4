import { expect, test } from 'vitest';
import type { Volume } from '../../api/types';
import { DAY } from '../../i18n/format';
import { biggestGuests, pointsOf, project } from './history';
import { routeForChange, type Site } from './site';
import { sizeParam } from './size-param';
import { flattenTree } from './tree';

test('a forecast ends when the storage is full or empty', () => {
  const after10Days = (growth?: number) => project({ time: 0, value: 80 }, { growth }, 100, 10 * DAY);
  expect([1, 10, -20, 0, undefined].map(after10Days)).toEqual([
    { time: 10 * DAY, value: 90 },
    { time: 2 * DAY, value: 100 },
    { time: 4 * DAY, value: 0 },
    { time: 10 * DAY, value: 80 },
    undefined,
  ]);
});

test('a gap in the history is not a zero', () => {
  expect(pointsOf([{ time: 1 }, { time: 2, used: 0 }], 'used')).toEqual([{ time: 2, value: 0 }]);
});

test('the tree shows each snapshot once, below its parent', () => {
  const tree = flattenTree([
    { name: 'c', parent: 'a' },
    { name: 'b', parent: 'gone' },
    { name: 'a' },
    { name: 'x', parent: 'x' },
  ]);
  expect(tree.map(({ snapshot, depth }) => snapshot.name + depth)).toEqual(['b0', 'a0', 'c1', 'x0']);
});

test('ambiguous sizes are refused', () => {
  expect(['32', '0,5', ' 1.25 '].map(sizeParam)).toEqual(['32G', '512M', '1280M']);
  for (const text of ['', '0', '-1', '1e3', '1,000', '4T']) expect(sizeParam(text)).toBeUndefined();
});

test('a disk counts for the guest that has it, whatever VMID is in its name', () => {
  const guest = { vmid: 0, guest: 'web01', name: 'web01' };
  const volumes = [
    { vmid: 102, guest, size: 2 },
    { vmid: 105, guest, size: 3 },
    { vmid: 105, size: 4 },
    { size: 9 },
  ];
  expect(biggestGuests(volumes as Parameters<typeof biggestGuests>[0], 4)).toEqual([
    ['web01', 5],
    ['105', 4],
  ]);
});

test('a change goes to the one working node that holds the volume', () => {
  const storage = { id: 'san', isShared: true, working: [{ node: 'n1' }, { node: 'n2' }] };
  const site = { storage, route: '/nodes/n1/storage/san' } as Site;
  const nodeFor = (nodes: string[]) =>
    routeForChange(site, { holders: nodes.map((node) => ({ node })) } as Volume).split('/')[2];
  expect([['n2'], [], ['n3'], ['n2', 'n1']].map(nodeFor)).toEqual(['n2', 'n1', 'n1', 'n1']);
});
