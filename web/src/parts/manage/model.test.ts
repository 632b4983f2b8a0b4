import { expect, test } from 'vitest';
import {
  changedValues,
  commandWords,
  dayOf,
  endOfDay,
  type Field,
  fieldsInUse,
  initialValues,
  inKibibytes,
  named,
  sentValues,
  withDeletes,
} from './model';

const fields: Field[] = [
  { name: 'type', label: '', options: named(['smtp', 'webhook']), isKey: true },
  { name: 'url', label: '', when: ({ type }) => type === 'webhook' },
  { name: 'port', label: '', initial: '25' },
  { name: 'password', label: '', kind: 'password' },
  { name: 'disable', label: '', kind: 'negated' },
];

test('a new thing gets neither empty nor hidden fields', () => {
  const values = { ...initialValues(fields), url: 'typed before the type was changed' };
  expect(changedValues(sentValues(fieldsInUse(fields, values, false), values))).toEqual({
    type: 'smtp',
    port: '25',
    disable: '0',
  });
});

test('an edit sends only the changes, and keeps a secret that was left empty', () => {
  const before = initialValues(fields, { type: 'webhook', url: 'a', port: 0 });
  expect(before.port).toBe('0');
  expect(changedValues(before, before)).toEqual({});
  expect(withDeletes(changedValues({ ...before, url: 'b', port: '' }, before))).toEqual({
    url: 'b',
    delete: 'port',
  });
});

test('the command has no secret', () => {
  const values = { type: 'smtp', password: 'hush', port: '1' };
  expect(commandWords(fields, values, values)).toEqual(['smtp', '--password', '--port', '1']);
});

test('days', () => {
  expect(dayOf(endOfDay('2031-03-30'))).toBe('2031-03-30');
  expect([endOfDay(''), dayOf('0')]).toEqual(['0', '']);
});

test('limits', () => {
  expect(['', '0', '1,5', '0.0001', 'fast'].map(inKibibytes)).toEqual(['', '0', '1536', '1', 'fast']);
});
