import { expect, test } from 'vitest';
import type { StorageStatus } from '../../api/types';
import { groupStorages } from './model';

const row = (storage: string, node: string, more: Partial<StorageStatus> = {}): StorageStatus => ({
  storage,
  node,
  type: 'dir',
  shared: 0,
  active: 1,
  state: 'active',
  used: 10,
  total: 100,
  ...more,
});

const full = { check: 'storages', code: 'STORAGE_FULL', severity: 'warning', summary: '' } as const;

test('the node decides when a storage is full', () => {
  expect(
    groupStorages([row('a', 'n1', { used: 60, problems: [full] }), row('b', 'n1', { used: 90 })]),
  ).toMatchObject([
    { attention: 'warning', usage: { state: 'warning' } },
    { attention: undefined, usage: { state: 'ok' } },
  ]);
});

test('a storage is not green while a node does not know', () => {
  const [storage] = groupStorages([row('a', 'n1'), row('a', 'n2', { active: 0, state: 'unknown' })]);
  expect(storage?.condition.state).toBe('pending');
});

test('a reason is shown without its codes', () => {
  const [storage] = groupStorages([row('a', 'n1', { reason: 'READ_ONLY: one; NO_INODES: two; NFS: three' })]);
  expect(storage?.condition.why).toBe('one; two; NFS: three');
});

test('problems come first, even if only one node has them', () => {
  const rows = [
    row('a', 'n1'),
    row('b', 'n1', { problems: [full] }),
    row('c', 'n1'),
    row('c', 'n2', { identity: 'differs' }),
  ];
  expect(groupStorages(rows).map(({ id, attention }) => [id, attention])).toEqual([
    ['c', 'failed'],
    ['b', 'warning'],
    ['a', undefined],
  ]);
});

test('a problem needs attention, though the storage is active', () => {
  const problems: StorageStatus['problems'] = [
    { check: 'storages', code: 'DEAD_HOLDER', severity: 'warning', summary: 'n3 holds a volume' },
  ];
  const rows = [
    row('a', 'n1', { problems }),
    row('b', 'n1'),
    row('b', 'n3', { problems, node_reason: 'offline' }),
  ];
  expect(groupStorages(rows).map(({ attention }) => attention)).toEqual(['warning', undefined]);
});

test('the last answer of an offline node does not count as current', () => {
  const [storage] = groupStorages([
    row('a', 'n1'),
    row('a', 'n2', { used: 99, node_reason: 'offline', node_since: 5 }),
  ]);
  expect(storage).toMatchObject({ working: [{ node: 'n1' }], usage: { node: 'n1' }, attention: undefined });
});

test('a storage whose only node is offline is not called disabled', () => {
  const [storage] = groupStorages([
    row('a', 'n1', { state: 'disabled', total: 0 }),
    row('a', 'n2', { node_reason: 'offline', node_since: 5 }),
  ]);
  expect(storage).toMatchObject({ condition: { label: 'Node does not answer' }, usage: { staleSince: 5 } });
});
