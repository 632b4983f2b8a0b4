// Which answers an event makes stale.

/** Everything but the schema, which is large and changes only with the daemon. */
const ALL = /^(?!\/schema$)/;

const STALE_AFTER = {
  hello: /^/,
  reset: ALL,
  cluster: ALL,
  storage: /^\/storage|\/storages?$|\/doctor$|^\/cluster\/(problems|resources|lun)/,
  status: /^\/nodes\/.+\/(storage|workers)$/,
  volume: /\/(content|snapshot|holders|uses|moves|guests)$|^\/cluster\/migrate$/,
  task: /\/tasks|^\/cluster\/(lun-setups|lun-tests|separate)/,
  lun: /\/(luns|ports|multipath|doctor|problems)\b/,
  locks: /\/locks$/,
  health: /\/ceph\/|\/(health|doctor|problems)$/,
  alarm: /\/(alarms|problems)$/,
  // Not sent by the server: a `status` event that changes more than figures.
  state: /^\/cluster\/storages$|\/(content|health|doctor|problems)$/,
};

export type EventType = keyof typeof STALE_AFTER;
export const EVENT_TYPES = Object.keys(STALE_AFTER) as EventType[];

export function isStale(route: string, type: EventType, storage?: string): boolean {
  const about = /\/storage\/([^/]+)/.exec(route)?.[1];
  return STALE_AFTER[type].test(route) && (!storage || !about || about === storage);
}
