import { expect, test } from 'vitest';
import { originOf, outcomeOf, phaseOf, secondsLeft, sortTasks, titleOf } from './model';
import type { TaskRow } from './types';

const task = (more: Partial<TaskRow>): TaskRow => ({
  upid: '',
  node: 'n1',
  type: 'imgcopy',
  id: '',
  user: 'ann@pve',
  pid: 1,
  pstart: 1,
  starttime: 100,
  status: 'OK',
  ...more,
});

test.each([
  ['RUNNING', 'running'],
  ['OK', 'ok'],
  ['WARNINGS: 2', 'ok'],
  ['received interrupt', 'off'],
  ['no space left', 'failed'],
])('status "%s" is %s', (status, outcome) => {
  expect(outcomeOf(task({ status }))).toBe(outcome);
});

test('"stopped" in the status of a task only means that it has ended', () => {
  expect(outcomeOf({ ...task({}), status: 'stopped', exitstatus: 'OK', seq: 1 })).toBe('ok');
});

test('running tasks come first, then the newest', () => {
  const tasks = [
    task({ id: 'c' }),
    task({ id: 'b', pstart: 2 }),
    task({ id: 'a', starttime: 1, status: 'RUNNING' }),
  ];
  expect(sortTasks(tasks).map(({ id }) => id)).toEqual(['a', 'b', 'c']);
});

test('time left is not guessed from the first moments', () => {
  const quarter = task({ status: 'RUNNING', progress: { done: 1, total: 4 } });
  expect(secondsLeft(quarter, 101)).toBeUndefined();
  expect(secondsLeft(quarter, 160)).toBe(180);
});

const inPhase = (phase: string) => task({ status: 'RUNNING', progress: { done: 1, total: 4, phase } });

test('the phase is named, also one of a newer daemon', () => {
  expect([inPhase('copying'), inPhase('trimming'), task({})].map(phaseOf)).toEqual([
    'Copying',
    'trimming',
    undefined,
  ]);
});

test('time left is not guessed while a copy is verified', () => {
  expect(secondsLeft(inPhase('copying'), 160)).toBe(180);
  expect(secondsLeft(inPhase('verifying'), 160)).toBeUndefined();
});

test("a plugin's own task keeps its name and leads to its storage", () => {
  const scrub = task({ type: 'scrub', object: { type: 'volume', id: 'kube:vm-1-disk-0' } });
  expect(titleOf(scrub)).toBe('scrub: kube:vm-1-disk-0');
  expect(originOf(scrub)).toBe('/storage/kube');
});
