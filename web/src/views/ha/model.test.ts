import { expect, test } from 'vitest';
import { lead, nodeList, prioritiesOf, reasonOf } from './model';
import type { Outlook, Status } from './queries';

const web: Status = { id: '', status: '', type: 'service', sid: 'vm:web', state: 'started' };
const ready: Outlook = {
  summary: '',
  armed: 1,
  ready: 1,
  problems: [],
  failures: [{ nodes: 'n1', quorate: 1, absorbed: 1, seconds: 27, resources: [] }],
};

test('a good plan does not hide present trouble', () => {
  expect(lead([web], ready)).toEqual(['ok', 'Any one node may fail; its guests restart in about 27 s.']);
  for (const trouble of [
    { state: 'error' },
    { state: 'fence' },
    { reason_code: 'node-lost' },
    { reason_code: 'from-a-newer-daemon' },
    { quorate: 0 },
    { 'armed-state': 'disarmed' },
  ] as const)
    expect(lead([{ ...web, ...trouble }], ready)[0]).toMatch(/failed|warning/);
  expect(lead([web])[0]).toBe('pending');
});

test('disarmed HA pauses no guest without quorum', () => {
  expect(lead([{ ...web, quorate: 0 }])[1]).toContain('paused');
  expect(lead([{ ...web, quorate: 0, 'armed-state': 'disarmed' }])[1]).toContain('disarmed');
});

test('a reason names its subject, whatever its wording is', () => {
  const reason = (reason_code: string, reason_about?: Status['reason_about']) =>
    reasonOf({ ...web, reason_code, reason_about, reason: "in 'other' words" });
  expect(reason('storage', { storage: 'san' })).toMatch(/^Storage san /);
  expect(reason('apart', { resource: 'unit:db.service' })).toContain('unit:db.service');
  expect(reason('storage')).toMatch(/^Storage \(hidden\) /);
  expect(reason('new')).toBe("in 'other' words");
});

test('priorities', () => {
  expect(nodeList({ ...prioritiesOf('n1:20,n2'), '@n3': '', comment: 'x' })).toBe('n1:20,n2');
});
