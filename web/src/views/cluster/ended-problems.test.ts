import { expect, test } from 'vitest';
import { EndedProblems } from './ended-problems';
import type { Finding } from './types';

const lostPaths = (node: string): Finding => ({
  node,
  code: 'LUN_DEGRADED',
  object: '36',
  check: 'paths',
  severity: 'warning',
  summary: '2 of 4 paths are usable',
});
const findings = ['n1', 'n2', 'n3'].map(lostPaths);

test("the doctor's copy of a problem ends with that problem, and counts again in a later run", () => {
  const ended = new EndedProblems();
  ended.note(['n1', 'n2'].map(lostPaths), 10);
  ended.note([lostPaths('n2')], 30);
  expect(ended.omitFrom(findings, 20).map(({ node }) => node)).toEqual(['n2', 'n3']);
  expect(ended.omitFrom(findings, 40)).toEqual(findings);
  ended.note(findings, 50);
  expect(ended.omitFrom(findings, 20)).toEqual(findings);
});
