import { expect, test } from 'vitest';
import type { Schema } from '../../api/types';
import type { Outlook } from '../ha/queries';
import { failoverVerdict, findGuest } from './model';

test('the address names a node, but follows a guest that has left it', () => {
  const guests = [
    { id: 'web', node: 'n1', running: 0 as const },
    { id: 'web', node: 'n2', running: 1 as const },
  ];
  expect(['n1', 'n3', ''].map((node) => findGuest(guests, 'web', node)?.node)).toEqual(['n1', 'n2', 'n2']);
  expect(findGuest(guests, 'wiki', 'n1')).toBeUndefined();
});

const plan = (fate: Partial<Schema<'HaFate'>>, quorate: 0 | 1 = 1): Outlook => ({
  summary: '',
  armed: 1,
  ready: 1,
  problems: [],
  failures: [
    {
      nodes: 'n1',
      quorate,
      absorbed: 1,
      seconds: 70,
      resources: [{ sid: 'vm:web', from: 'n1', lost: 0, ...fate }],
    },
  ],
});

test('a failover is promised only if nothing prevents it', () => {
  const web = { sid: 'vm:web' };
  const good = plan({ to: 'n2' });
  expect(failoverVerdict(web, 'n1', good, false)).toEqual({
    state: 'ok',
    text: 'If n1 fails, the guest restarts on n2 in about 70 s.',
  });
  const refusals = [
    failoverVerdict(web, 'n1', plan({ lost: 1, reason: 'no memory' }), false),
    failoverVerdict(web, 'n1', plan({ to: 'n2' }, 0), false),
    failoverVerdict(web, 'n1', good, true),
    failoverVerdict({ ...web, state: 'ignored' }, 'n1', good, false),
    failoverVerdict({ sid: 'vm:wiki' }, 'n1', good, false),
  ];
  for (const { text } of refusals) expect(text).toBe('If n1 fails, the guest does not restart.');
  expect(refusals[0]?.why).toBe('no memory');
});
