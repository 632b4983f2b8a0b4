import { expect, test } from 'vitest';
import { suggestId, updateParams } from './values';

test('a suggested ID is valid and free', () => {
  expect(suggestId({ server: 'filer.example.com', export: '/vm' }, ['filer', 'filer-2'])).toBe('filer-3');
  expect(suggestId({ server: '192.0.2.1', export: '/srv/vm/' }, [])).toBe('vm');
  expect(suggestId({ server: 'fd00::1', export: '/my disks' }, [])).toBe('my-disks');
  expect(suggestId({ path: '/1' }, [])).toBe('');
});

test('an update has only what was edited', () => {
  const before = { content: 'iso', nodes: 'n1', format: 'raw', path: '/srv' };
  expect(updateParams(before, { content: 'backup', nodes: '', format: 'raw', keyring: '' })).toEqual({
    content: 'backup',
    delete: 'nodes',
  });
});
