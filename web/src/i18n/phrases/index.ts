// The daemon's sentences that have no code: English, German, Chinese, Ukrainian. tests/system/api/test_codes.py
// compares them with the C sources. Those in assembled.json are put together there from several strings.
import access from './access.json';
import actions from './actions.json';
import assembled from './assembled.json';
import ceph from './ceph.json';
import cluster from './cluster.json';
import configuration from './configuration.json';
import doctor from './doctor.json';
import files from './files.json';
import guests from './guests.json';
import ha from './ha.json';
import lvm from './lvm.json';
import moves from './moves.json';
import requests from './requests.json';
import san from './san.json';
import separation from './separation.json';
import tasks from './tasks.json';
import volumes from './volumes.json';
import zfs from './zfs.json';

/** Each of the actions, such as "read {1}", can stand for {0}. */
const FAILURES = [
  ["can't {0}: {9}", '„{0}“ schlug fehl: {9}', '无法{0}：{9}', 'не вдалося {0}: {9}'],
  ['cannot {0}: {9}', '„{0}“ schlug fehl: {9}', '无法{0}：{9}', 'не вдалося {0}: {9}'],
  [
    "libvirt can't {0}: {9}",
    '„{0}“ schlug in libvirt fehl: {9}',
    'libvirt 无法{0}：{9}',
    'libvirt не зміг {0}: {9}',
  ],
  [
    'could not {0} within {8} s: {9}',
    '„{0}“ gelang nicht in {8} s: {9}',
    '未能在 {8} 秒内{0}：{9}',
    'не вдалося {0} за {8} с: {9}',
  ],
];

const sentences = [
  access,
  assembled,
  ceph,
  cluster,
  configuration,
  doctor,
  files,
  guests,
  ha,
  lvm,
  moves,
  requests,
  san,
  separation,
  tasks,
  volumes,
  zfs,
].flat();
const failures = FAILURES.flatMap((frame) =>
  actions.map((action) => frame.map((text, at) => text.replace('{0}', action[at] ?? ''))),
);

export const phrases = [...sentences, ...failures];
