import { expect, test } from 'vitest';
import { problemsOf, tellQuorum, tellVotes } from './model';
import type { Finding } from './types';

const cluster = (online: number, votes = [1, 1, 1], expectedVotes = 3) => ({
  expectedVotes,
  name: 'west',
  quorate: online > 1,
  local: 'n1',
  nodes: [1, 2, 3].map((n) => ({ name: `n${n}`, online: n <= online, local: n === 1, votes: votes[n - 1] })),
});

test('the quorum in a sentence', () => {
  expect(tellQuorum(cluster(3))).toEqual(['ok', 'Quorate: 3 of 3 nodes; can lose 1']);
  expect(tellQuorum(cluster(2))).toEqual(['warning', 'Quorate: 2 of 3 nodes']);
  expect(tellQuorum(cluster(1))).toEqual(['failed', 'No quorum: 1 of 3 nodes']);
});

test('votes decide how many nodes can be lost', () => {
  expect(tellQuorum(cluster(3, [1, 1, 0], 2))[1]).toBe('Quorate: 3 of 3 nodes');
  expect(tellQuorum(cluster(3, [1, 1, 3], 5))[1]).toBe('Quorate: 3 of 3 nodes');
  expect(tellVotes(cluster(2, [1, 1, 3], 5))).toBe('Votes online: 2 of 5');
  expect(tellVotes(cluster(3, [1, 1, 1], 5))).toBe('Votes online: 3 of 3; a quorum device can add 2');
});

test('errors come first, and what several nodes find stands once', () => {
  const finding = (node: string, severity: Finding['severity']): Finding => ({
    node,
    severity,
    check: 'storage',
    code: severity,
    summary: '',
  });
  const problems = problemsOf([
    finding('n1', 'warning'),
    finding('n1', 'ok'),
    finding('n2', 'warning'),
    finding('n3', 'error'),
  ]);
  expect(problems.map(({ nodes }) => nodes)).toEqual([['n3'], ['n1', 'n2']]);
});
