import { expect, test } from 'vitest';
import { exampleSan } from '../san/example';
import { withEnds } from '../san/model';
import {
  candidates,
  canDiscard,
  commandOf,
  confirmation,
  missingIn,
  paramsOf,
  type Draft,
  whyLeftOut,
} from './model';

const ext4 = { ...exampleSan().lun(1), end: '000001', content: 'filesystem', signature: 'ext4' };
const draft: Draft = { wwid: ext4.wwid, vgname: 'ibm', content: ['images'] };
const confirmed = { ...draft, erase: confirmation(ext4, '000001') };

test('usable LUNs come first, the others say why not', () => {
  const { san, lun } = exampleSan({ luns: 5 });
  Object.assign(lun(1), { content: 'pv', vg: 'prod', storages: ['prod'] });
  Object.assign(lun(2), { content: 'unknown' });
  Object.assign(lun(3), { content: 'filesystem', signature: 'xfs' });
  delete lun(4).nodes.hv03;
  expect(candidates(san).map(({ lun, warning, refusal }) => [lun.name, refusal ?? warning])).toEqual([
    ['db-5', undefined],
    ['db-3', 'Using it erases this data'],
    ['db-4', 'Not ready on hv03'],
    ['db-1', 'In use by storage prod'],
    ['db-2', "It can't be shown to be empty"],
  ]);
});

test('a new LUN without a multipath map is ready, because the setup allows it', () => {
  const { san, lun } = exampleSan({ luns: 1 });
  for (const view of Object.values(lun(1).nodes)) view.state = 'nomap';
  expect(candidates(san).map(({ warning }) => warning)).toEqual([undefined]);
});

test('erasing takes the end of the WWID', () => {
  const mistyped = { ...draft, erase: confirmation(ext4, '000002') };
  expect(missingIn('lun', mistyped, ext4)).toMatch(/Confirm/);
  expect(paramsOf(mistyped)).not.toHaveProperty('force');
  expect(missingIn('lun', confirmed, ext4)).toBeUndefined();
  expect(paramsOf(confirmed)).toMatchObject({ force: '1', 'wipe-signature': 'ext4' });
});

test('a confirmation does not cover data that appeared later', () => {
  expect(missingIn('lun', confirmed, { ...ext4, signature: 'xfs' })).toMatch(/Confirm/);
});

test('the ID follows the name of the group until it is edited', () => {
  expect(paramsOf(draft).storage).toBe('ibm');
  expect(missingIn('storage', { ...draft, storage: '' }, ext4)).toBe('Enter a name');
});

test('a confirmation fits one LUN only, even if all WWIDs end alike', () => {
  const luns = withEnds(
    ['3600c0ff000446ebe2901736a01000000', '3600c0ff00052098834d1c16001000000'].map((wwid) => ({
      ...ext4,
      wwid,
    })),
  );
  const erased = (typed: string) => luns.map((lun) => confirmation(lun, typed).signature);
  expect(erased('000000')).toEqual([undefined, undefined]);
  expect(erased('a01000000')).toEqual(['ext4', undefined]);
});

test('discard is offered only if the LUN supports it on all nodes', () => {
  expect(canDiscard({ nodes: { n1: { discard: 1 }, n2: { discard: 1 } } })).toBe(true);
  expect(canDiscard({ nodes: { n1: { discard: 1 }, n2: {} } })).toBe(false);
  expect(canDiscard()).toBe(false);
  expect(paramsOf(draft)).not.toHaveProperty('on-volume-remove');
  expect(paramsOf({ ...draft, discard: true })).toHaveProperty('on-volume-remove', 'discard=1');
});

test('the group and its storage get the same nodes', () => {
  const limited = { ...draft, nodes: ['n1', 'n2'] };
  expect(paramsOf(limited)).toHaveProperty('nodes', 'n1,n2');
  expect(commandOf(limited).join(' ')).toContain('--nodes n1,n2');
});

test('the wizard scans and tests as the command does, unless the LUN has data or the user declines', () => {
  expect(paramsOf(draft)).toMatchObject({ scan: '1', 'test-array': '1' });
  expect(commandOf(draft).join(' ')).toBe(`pvesm add lvm ibm --lun ${ext4.wwid} --content images`);
  for (const untested of [confirmed, { ...draft, skipsTest: true }]) {
    expect(paramsOf(untested)).toHaveProperty('test-array', '0');
    expect(commandOf(untested).join(' ')).toContain('--test-array 0');
  }
});

test('an offline node is not said to lack the LUN', () => {
  expect(
    whyLeftOut(
      [
        { node: 'n1', online: 1 },
        { node: 'n2', online: 1 },
        { node: 'n3', online: 0 },
      ],
      ['n1'],
    ),
  ).toBe('The LUN is not visible on n2. No answer from n3, so the LUN cannot be checked there.');
});
