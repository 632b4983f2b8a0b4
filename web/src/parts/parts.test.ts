import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { keepOrder, sortRows } from './order';
import { matches } from './search';
import { shellCommand } from './shell-words';

test('a shell reads the command as the same words', () => {
  const words = ['a b', "it's", '', '$HOME', '*', '~', 'a;b', 'a\nb'];
  expect(execFileSync('sh', ['-c', shellCommand(['printf', '%s|', ...words])]).toString()).toBe(
    `${words.join('|')}|`,
  );
});

test('a held order puts new rows last and drops removed ones', () => {
  expect(keepOrder(['new', 'c', 'a'], ['a', 'b', 'c'], String)).toEqual(['a', 'c', 'new']);
});

test('numbers in names are sorted by value', () => {
  expect(sortRows(['disk-10', 'disk-2'], String, false)).toEqual(['disk-2', 'disk-10']);
});

test('a filter needs all its words, and is no pattern', () => {
  expect(['ERP 104', 'erp 105', '.*'].map((query) => matches(query, 104, 'erp'))).toEqual([
    true,
    false,
    false,
  ]);
});
