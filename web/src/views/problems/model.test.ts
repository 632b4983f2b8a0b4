import { expect, test } from 'vitest';
import { ApiError } from '../../api/client';
import type { Alarm, Problem, StorageStatus } from '../../api/types';
import type { Health } from '../ceph/types';
import { groupStorages } from '../storages/model';
import { withCeph } from './ceph';
import { foldLostNodes } from './lost-nodes';
import { listTroubles, troublesOfDoctor, withFinding } from './model';

const problem = (code: string, more: Partial<Problem>): Problem => ({
  code,
  check: '',
  severity: 'warning',
  summary: code,
  ...more,
});
const alarm = (id: string): Alarm => ({
  id,
  code: '',
  object: '',
  severity: 'error',
  summary: id,
  since: 1,
  nodes: ['n2'],
});
const ibm = (more: Partial<StorageStatus>) =>
  groupStorages([
    { storage: 'ibm', node: 'n2', type: 'lvm', shared: 1, active: 1, state: 'active', ...more },
  ]);

test("a lost path is one problem, with the LUN's alarm", () => {
  const effect = problem('STORAGE_PATHS_LOST', { check: 'storages', storage: 'ibm', lun: '36', node: 'n2' });
  const cause = problem('LUN_DEGRADED', { lun: '36', node: 'n2', alarm: 'path-lost' });
  expect(listTroubles(ibm({ problems: [effect] }), [effect, cause], [alarm('path-lost')])).toMatchObject([
    { storage: 'ibm', places: ['/san'], alarms: [{ id: 'path-lost' }] },
  ]);
});

test('the doctor does not repeat a disabled storage for each guest', () => {
  expect(troublesOfDoctor([problem('GUEST_STORAGE_OFF', { object: '100' })], [])).toEqual([]);
});

test('a lost node stands once, however many report it', () => {
  const reports = ['n1', 'n2'].map((node) => problem('NODE_OFFLINE', { node, member: 'n3' }));
  expect(listTroubles([], reports, [])).toMatchObject([
    { title: 'n3 is offline', action: { to: '/nodes/n3' } },
  ]);
});

test('a lost node is one row that names its guests', () => {
  const guest = (name: string, fate: 'restarted' | 'stranded') => ({
    vmid: 0,
    node: 'n1',
    type: 'qemu' as const,
    name,
    fate,
  });
  const affects = [guest('wiki', 'stranded'), guest('shop', 'restarted'), guest('web01', 'restarted')];
  const problems = [
    problem('NODE_FENCED', { member: 'n3', alarm: 'fenced', summary: 'n3 is fenced' }),
    problem('NODE_OFFLINE', { member: 'n3', alarm: 'offline', affects }),
    problem('NODE_STILL_FENCED', { member: 'n2' }),
  ];
  expect(
    foldLostNodes(listTroubles([], problems, [alarm('fenced'), alarm('offline')]), problems),
  ).toMatchObject([
    {
      title: 'n3 is offline: shop and web01 were restarted; wiki was not restarted',
      detail: 'n3 is fenced.',
      alarms: [{ id: 'offline' }, { id: 'fenced' }],
    },
    { title: 'NODE_STILL_FENCED' },
  ]);
});

test('a node whose storaged hangs is one row', () => {
  const known = listTroubles([], [problem('HA_NODE_SILENT', { member: 'n3', alarm: 'ha' })], [alarm('ha')]);
  const findings = [
    problem('NODE_UNREACHABLE', { node: 'n3' }),
    problem('IDENTITY_DIFFERS', { node: 'n3', object: 'ibm' }),
    problem('IDENTITY_DIFFERS', { node: 'n2', object: 'filer' }),
  ];
  expect(foldLostNodes([...known, ...troublesOfDoctor(findings, known)])).toMatchObject([
    { title: 'n3: NODE_UNREACHABLE', alarms: [{ id: 'ha' }] },
    { title: 'filer: IDENTITY_DIFFERS' },
  ]);
});

test('a hung cluster directory stands for the checks that need it', () => {
  const findings = ['CLUSTER_DIRECTORY_READ_ONLY', 'CHECK_FAILED'].map((code) =>
    problem(code, { node: 'n3' }),
  );
  expect(troublesOfDoctor(findings, [])).toMatchObject([{ title: 'n3: CLUSTER_DIRECTORY_READ_ONLY' }]);
});

test('a command keeps its spelling at the start of advice', () => {
  const finding = problem('CONFIG', { action: 'pvesm config check lists all problems' });
  expect(troublesOfDoctor([finding], [])[0]?.detail).toMatch(/^pvesm /);
});

test('trouble that no node reports is listed, too', () => {
  expect(listTroubles(ibm({ identity: 'differs' }), [], [alarm('old')]).map(({ key }) => key)).toEqual([
    'ibm',
    'old',
  ]);
});

test('a late node is a problem only if its storages are silent, too', () => {
  const late = [problem('CHECK_FAILED', { member: 'n2', summary_msg: { code: 'NODE_LATE', values: {} } })];
  expect([ibm({}), ibm({ node: 'n1' })].map((storages) => listTroubles(storages, late, []).length)).toEqual([
    0, 1,
  ]);
});

test("a problem that a storage's status lacks is listed before its alarm", () => {
  const stuck = ['a', 'b'].map((alarm) =>
    problem('THIN_DISK_STUCK', { check: 'thin disks', storage: 'ibm', object: 'ibm', alarm }),
  );
  expect(listTroubles(ibm({}), stuck, [])).toMatchObject([{ storage: 'ibm' }, { storage: 'ibm' }]);
});

test('each Ceph cluster is listed, also if its health cannot be read', () => {
  const health = {
    checks: [{ code: 'OSD_DOWN', severity: 'HEALTH_WARN', summary: '1 osds down' }],
  } as Health;
  const error = new ApiError(500, 'no answer');
  const clusters = [
    { storages: [], error },
    ...['a', 'b'].map((id) => ({ storage: id, storages: [id], health })),
    { storage: 'c', storages: ['c'], error },
  ];
  expect(clusters.reduce(withCeph, []).map(({ title }) => title)).toEqual([
    'Ceph (a): 1 osds down',
    'Ceph (b): 1 osds down',
    'The health of Ceph is not known for c',
  ]);
});

test('an outage of Ceph stays one problem in the sidebar when its storage fails', () => {
  const cluster = { storage: 'ibm', storages: ['ibm'], error: new ApiError(504, 'no answer') };
  const failure = problem('UNRESPONSIVE', { check: 'storages', storage: 'ibm', severity: 'error' });
  for (const storages of [ibm({}), ibm({ state: 'unresponsive', active: 0, problems: [failure] })])
    expect(withCeph(listTroubles(storages, [], []), cluster)).toMatchObject([{ places: ['/ceph'] }]);
});

test('a stopped drain belongs to its storage, and leads to its page', () => {
  const stopped = problem('WORK_STOPPED', {
    object: 'old',
    storage: 'old',
    action: 'to undo: pvesm undrain old',
  });
  expect(troublesOfDoctor([stopped], [])).toMatchObject([
    { storage: 'old', action: { to: '/storage/old/drain' } },
  ]);
});

test('a check that has failed is one row, which names the nodes', () => {
  const findings = ['n2', 'n3'].map((node, at) =>
    problem('CHECK_FAILED', { node, object: 'lvm', summary: `lvm: late by ${at} s` }),
  );
  expect(troublesOfDoctor(findings, [])).toMatchObject([{ title: 'lvm on n2 and n3 could not be checked' }]);
});

test("a failed health check is told in the doctor's words", () => {
  const summary_msg = { code: 'HEALTH_CHECK_FAILED', values: {} };
  const listed = listTroubles(
    ibm({ problems: [problem('NO_INODES', { storage: 'ibm', summary: 'a check has failed', summary_msg })] }),
    [],
    [],
  );
  const titleWith = (object: string) =>
    listed.map((one) => withFinding(one, [problem('NO_INODES', { check: 'storage', object })]).title);
  expect(titleWith('ibm')).toEqual(['ibm: NO_INODES']);
  expect(titleWith('other')).toEqual(['ibm: a check has failed']);
});
