// What a LUN looks like from each node.
import { compareNames } from '../../i18n/format';
import type { State } from '../../parts/state';
import type { Lun, LunDetail, LunPath, SanNode } from './types';

const SHARED_TRANSPORTS = ['fc', 'iscsi', 'sas'];

/** The inventory also lists the disks inside a node, which no other node is expected to see. */
export function isOnSan(lun: Lun): boolean {
  const views = Object.values(lun.nodes);
  const isRemote = !!lun.fabric || SHARED_TRANSPORTS.includes(lun.transport ?? '');
  return isRemote || views.length > 1 || mostPaths(lun) > 1;
}

export const hasAlias = (lun: Lun) => !!lun.name && lun.name !== lun.wwid;

const MIN_DIGITS = 6;

/** Gives each LUN an end of its WWID that no other has. On some arrays all WWIDs end in the same digits. */
export function withEnds(luns: Lun[]): Lun[] {
  const count = (digits: number) => new Set(luns.map(({ wwid }) => wwid.slice(-digits))).size;
  let digits = MIN_DIGITS;
  while (count(digits) < count(Infinity)) digits++;
  return luns.map((lun) => ({ ...lun, end: lun.wwid.slice(-digits) }));
}

export const wwidEnd = (lun: Lun) => lun.end ?? lun.wwid;

export const lunName = (lun: Lun) => (lun.name && hasAlias(lun) ? lun.name : `…${wwidEnd(lun)}`);

export const arrayName = (lun: Lun) => [lun.vendor, lun.product].filter(Boolean).join(' ');

export const mostPaths = (lun: Lun) => Math.max(0, ...Object.values(lun.nodes).map((view) => view.n_paths));

export const largestSize = (lun: Lun) => Math.max(0, ...Object.values(lun.nodes).map((view) => view.size));

export const isFree = (lun: Lun) =>
  lun.content === 'none' && !lun.storages?.length && !lun.held && !lun.tested;

/** A LUN that nothing uses yet. Multipath maps it only once it is allowed, which its setup does. */
const isNew = (lun: Lun) =>
  (isFree(lun) || !!lun.tested) && Object.values(lun.nodes).every(({ state }) => state === 'nomap');

export const isBad = (state: State) => state === 'warning' || state === 'gone';

export interface Cell {
  node: string;
  state: State;
  up: number;
  /** The most paths that any node has: the kernel deletes a path that stays away for long. */
  expected: number;
}

export function cellsOf(lun: Lun, nodes: SanNode[]): Cell[] {
  const expected = mostPaths(lun);
  const size = largestSize(lun);
  const goodState = isNew(lun) ? 'nomap' : 'ok';
  return nodes.map(({ node, online }) => {
    const view = lun.nodes[node];
    if (!view)
      return { node, state: online && !lun.absent?.includes(node) ? 'gone' : 'off', up: 0, expected };
    const isUnusable = view.n_active === 0 || (view.state === 'nomap' && view.state !== goodState);
    const isWhole = view.state === goodState && view.n_active === expected && view.size === size;
    return { node, state: isUnusable ? 'gone' : isWhole ? 'ok' : 'warning', up: view.n_active, expected };
  });
}

export function worstOf(cells: Cell[]): State {
  return (
    (['gone', 'warning', 'ok'] as const).find((state) => cells.some((cell) => cell.state === state)) ?? 'off'
  );
}

/** A mark for each path. */
export function pathMarks({ state, up, expected }: Cell): State[] {
  return Array.from({ length: Math.max(expected, 1) }, (_, i) => {
    if (state === 'off' || state === 'gone' || up === expected) return state;
    return i < up ? 'ok' : 'gone';
  });
}

/** Column heads for many nodes: hv01, hv02 become "hv" and 01, 02. Numbers stay whole. */
export function shortNames(names: string[]): { prefix: string; short: string[] } {
  let prefix = names[0] ?? '';
  while (prefix && !names.every((name) => name.startsWith(prefix) && name !== prefix)) {
    prefix = prefix.slice(0, -1);
  }
  prefix = prefix.replace(/\d+$/, '');
  return { prefix, short: names.map((name) => name.slice(prefix.length)) };
}

/** A WWPN as switches and arrays show it; other names stay as they are. */
export const portName = (name: string) =>
  /^[0-9a-f]{16}$/i.test(name) ? name.replace(/(..)(?!$)/g, '$1:') : name;

/** With iSCSI all ports of an array may share one target name, so the portal comes first. */
export const arrayPort = (path: { portal?: string; target?: string }) =>
  portName(path.portal ?? path.target ?? '');

export function groupBy<T>(items: T[], keyOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group) group.push(item);
    else groups.set(key, [item]);
  }
  return groups;
}

export interface PortRow {
  port: string;
  paths: (LunPath & { node: string })[];
}

/** One LUN's paths by array port, so that a common cause shows as a row or a column. */
export function portRows(lun: LunDetail): PortRow[] {
  const paths = Object.entries(lun.nodes).flatMap(([node, view]) =>
    (view.paths ?? []).map((path) => ({ ...path, node })),
  );
  return [...groupBy(paths, arrayPort)]
    .map(([port, paths]) => ({ port, paths }))
    .sort((a, b) => compareNames(a.port, b.port));
}
