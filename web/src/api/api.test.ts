import { QueryObserver } from '@tanstack/react-query';
import { expect, onTestFinished, test, vi } from 'vitest';
import { path, urlOf } from './client';
import { isStale } from './invalidation';
import { hasPrivilege } from './permissions';
import { queryClient, refresh } from './queries';
import { finished, warningsIn } from './task';

test('names are encoded in paths and queries', () => {
  expect(urlOf(path`/content/${'s:iso/a?b'}`, { x: 'a&b', on: true, absent: undefined })).toBe(
    '/api2/json/content/s%3Aiso%2Fa%3Fb?x=a%26b&on=1',
  );
});

test('the nearest path decides about a privilege', () => {
  const permissions = { '/': { Audit: 1, Modify: 0 }, '/storage/secret': {} };
  expect(hasPrivilege(permissions, 'Audit', '/storage/other')).toBe(true);
  expect(hasPrivilege(permissions, 'Audit', '/storage/secret')).toBe(false);
  expect(hasPrivilege(permissions, 'Modify', '/')).toBe(true);
  expect(hasPrivilege(permissions, 'Modify', '/storage')).toBe(false);
  expect(hasPrivilege({}, 'Audit', '/')).toBe(false);
});

test('an event about one storage leaves the others alone', () => {
  expect(isStale('/nodes/n1/storage/aa/content', 'volume', 'aa')).toBe(true);
  expect(isStale('/nodes/n1/storage/aa2/content', 'volume', 'aa')).toBe(false);
  expect(isStale('/cluster/storages', 'storage', 'aa')).toBe(true);
});

test('changes during a request cause exactly one more request', async () => {
  const pending: ((answer: string) => void)[] = [];
  const observer = new QueryObserver(queryClient, {
    queryKey: ['/slow'],
    queryFn: () => new Promise<string>((resolve) => pending.push(resolve)),
  });
  const unsubscribe = observer.subscribe(() => undefined);
  refresh();
  refresh();
  expect(pending).toHaveLength(1);
  pending[0]?.('old');
  await expect.poll(() => pending.length).toBe(2);
  pending[1]?.('new');
  await expect.poll(() => observer.getCurrentResult().data).toBe('new');
  expect(pending).toHaveLength(2);
  unsubscribe();
});

test('a node that cannot be reached is not taken for a failed task', async () => {
  const fetch = vi
    .spyOn(globalThis, 'fetch')
    .mockResolvedValueOnce(Response.json({ code: 595 }, { status: 500 }))
    .mockResolvedValueOnce(Response.json({ data: { status: 'stopped', exitstatus: 'OK', result: 7 } }));
  onTestFinished(() => fetch.mockRestore());
  expect(await finished('UPID:n2:')).toBe(7);
});

test('the warnings of a task are the marked lines of its log, each once', () => {
  const lines = ['warning: one', 'no warning: here', '    WARN: two', 'warning: one', 'TASK OK'];
  expect(warningsIn(lines.map((t, n) => ({ n, t })))).toEqual(['one', 'two']);
});
