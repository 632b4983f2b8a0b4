// Which answers an event makes stale.

/** Everything but the schema, which is large and changes only with the daemon. */
const ALL = /^(?!\/schema$)/;

/** The answers that have problems in them, or a state that follows from problems. */
const WITH_PROBLEMS = /\/(doctor|problems)$|^\/cluster\/(guests|node-states|backup)/;
const or = (...patterns: RegExp[]) => new RegExp(patterns.map(({ source }) => source).join('|'));

/** The topics of the event `change`. */
const STALE_AFTER_CHANGE = {
  problems: WITH_PROBLEMS,
  ha: /^\/cluster\/(ha\/|guests)/,
  fencing: or(WITH_PROBLEMS, /^\/cluster\/(fence|ha\/|luns$)/),
  'backup-jobs': /^\/cluster\/backup/,
  work: or(WITH_PROBLEMS, /^\/cluster\/(separate|lun|work)|\/drain$/),
};

const STALE_AFTER = {
  hello: /^/,
  reset: ALL,
  cluster: ALL,
  storage: /^\/storage|\/storages?$|\/(doctor|ceph\/clusters)$|^\/cluster\/(problems|resources|lun)/,
  status: /^\/nodes\/.+\/(storage|workers)$/,
  volume: /\/(content|snapshot|holders|uses|moves|guests)$|^\/cluster\/migrate$/,
  task: /\/tasks|^\/cluster\/(lun-setups|lun-tests|separate)/,
  lun: /\/(luns|ports|multipath|doctor|problems)\b/,
  locks: /\/locks$/,
  health: /\/ceph\/|\/(health|doctor|problems)$/,
  alarm: /\/(alarms|problems)$/,
  guest: /\/(guests|uses|qemu)\b|^\/cluster\/backup-info/,
  // Not sent by the server: a `status` event that changes more than figures.
  state: /^\/cluster\/storages$|\/(content|health|doctor|problems)$/,
};

export type EventType = keyof typeof STALE_AFTER | 'change';
export type Change = keyof typeof STALE;
export const EVENT_TYPES = [...Object.keys(STALE_AFTER), 'change'] as EventType[];

const STALE = { ...STALE_AFTER, ...STALE_AFTER_CHANGE };

/** A later release may send topics that are unknown here. */
export function changeOf(type: EventType, topic = ''): Change {
  if (type !== 'change') return type;
  return topic in STALE_AFTER_CHANGE ? (topic as Change) : 'reset';
}

export function isStale(route: string, type: Change, storage?: string): boolean {
  const about = /\/storage\/([^/]+)/.exec(route)?.[1];
  return STALE[type].test(route) && (!storage || !about || about === storage);
}
