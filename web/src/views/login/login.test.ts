import { expect, test } from 'vitest';
import { localAddress } from '../../frame/address';
import { secondFactor, userId } from './credentials';

test('only a known realm in the name overrides the chosen one', () => {
  expect(['ann', 'ann@pve', 'ann@example.com'].map((name) => userId(name, 'ad', ['pve', 'ad']))).toEqual([
    'ann@ad',
    'ann@pve',
    'ann@example.com@ad',
  ]);
});

test('codes and recovery keys are told apart', () => {
  expect(['123 456', '1234-5678-9012-3456'].map(secondFactor)).toEqual([
    'totp:123456',
    'recovery:1234-5678-9012-3456',
  ]);
});

test('the login leads only to our own pages', () => {
  expect(localAddress('/san?only=attention')).toBe('/san?only=attention');
  for (const next of [null, '//example.com', '/\\example.com', 'https://example.com', '/login'])
    expect(localAddress(next)).toBe('/storage');
});
