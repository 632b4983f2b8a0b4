import { expect, test } from 'vitest';
import { findCauses } from './causes';
import { exampleSan, FIRST_LOSS, TIB } from './example';
import { cellsOf } from './model';
import { tellCause, tellCell } from './sentences';

type Example = ReturnType<typeof exampleSan>;
const told = ({ san, ports }: Example) =>
  findCauses(san, ports)
    .map(tellCause)
    .map(({ title, advice }) => `${title}. ${advice}`);
const kinds = ({ san, ports }: Example) => findCauses(san, ports).map(({ kind }) => kind);

test('a healthy SAN has no cause', () => {
  expect(told(exampleSan())).toEqual([]);
});

test('all paths of one adapter: the port of the node, since the first loss', () => {
  const example = exampleSan({
    nodes: 24,
    luns: 1000,
    isLost: ({ node, host }) => node === 'hv07' && host === 2,
  });
  expect(told(example)).toEqual([
    'hv07 has lost paths to 1000 LUNs. They start at its port host2: check its cable and transceiver.',
  ]);
  expect(findCauses(example.san, example.ports)[0]?.since).toBe(FIRST_LOSS);
});

test('one array port on all nodes: the array', () => {
  expect(told(exampleSan({ isLost: ({ target }) => target === 'a2' }))).toEqual([
    'Array port a2 does not answer any node. Check the array or its switch port.',
  ]);
});

test('a dead fabric is not blamed on the cables of all nodes', () => {
  expect(kinds(exampleSan({ isLost: ({ host }) => host === 2 }))).toEqual(['arrayPort']);
});

test('two faults at once are two causes', () => {
  const example = exampleSan({
    isLost: ({ node, host, target }) => target === 'a1' || (node === 'hv02' && host === 2),
  });
  expect(kinds(example)).toEqual(['arrayPort', 'nodePort']);
});

test('with iSCSI the array ports are named, not the SCSI hosts of the sessions', () => {
  const example = exampleSan({
    transport: 'iscsi',
    isLost: ({ node, target }) => node === 'hv01' && target.startsWith('b'),
  });
  expect(told(example)).toEqual([
    expect.stringContaining("Other nodes reach b1 and b2, so it is not the array: check hv01's cable"),
  ]);
});

test('a single node blames its own port only if the link is down', () => {
  const example = exampleSan({ nodes: 1, isLost: ({ host }) => host === 2 });
  expect(kinds(example)).toEqual(['link']);
  Object.assign(example.ports[0]?.ports[1] ?? {}, { state: 'Linkdown' });
  expect(kinds(example)).toEqual(['nodePort']);
});

test('a port that still serves other LUNs is not blamed', () => {
  expect(kinds(exampleSan({ isLost: ({ lun, target }) => lun === 1 && target === 'a1' }))).toEqual(['other']);
});

test('an unmapped LUN is not blamed on ports', () => {
  expect(kinds(exampleSan({ luns: 1, isLost: () => true }))).toEqual(['dead']);
});

test('a LUN that some nodes lack comes first and says that guests suffer', () => {
  const example = exampleSan({ isLost: ({ target }) => target === 'a1' });
  delete example.lun(3).nodes.hv02;
  delete example.lun(3).nodes.hv03;
  example.lun(3).storages = ['ibm'];
  expect(told(example)[0]).toMatch(
    /^hv02 and hv03 do not see db-3\..*host group.*can't reach their disks on ibm/,
  );
});

test('nothing is concluded about an offline node', () => {
  const example = exampleSan();
  example.san.nodes.push({ node: 'hv04', online: 0 });
  expect(told(example)).toEqual([]);
});

test('the node with the smaller size is the one that lags', () => {
  const example = exampleSan({ nodes: 2 });
  Object.assign(example.lun(1).nodes.hv02 ?? {}, { size: 2 * TIB });
  expect(told(example)).toEqual([expect.stringContaining('hv01 still sees 1 TiB of db-1')]);
});

test('paths that the kernel has deleted are missed', () => {
  const example = exampleSan();
  Object.assign(example.lun(1).nodes.hv02 ?? {}, { n_paths: 2, n_active: 2 });
  expect(kinds(example)).toEqual(['fewerPaths']);
});

test('a single path is no fault, but gets a remark', () => {
  const example = exampleSan({ luns: 1 });
  const lun = example.lun(1);
  for (const view of Object.values(lun.nodes)) Object.assign(view, { n_paths: 1, n_active: 1 });
  expect(kinds(example)).toEqual([]);
  for (const cell of cellsOf(lun, example.san.nodes))
    expect(tellCell(lun, cell, 'of')).toContain('no redundancy');
});

test('a missing map is a fault only once the LUN is in use', () => {
  const example = exampleSan({ luns: 1 });
  for (const lun of example.san.luns) {
    Object.assign(lun, { content: 'none', storages: [] });
    for (const view of Object.values(lun.nodes)) view.state = 'nomap';
  }
  expect(kinds(example)).toEqual([]);
  for (const lun of example.san.luns) lun.storages = ['ibm'];
  expect(kinds(example)).toEqual(['other']);
});
