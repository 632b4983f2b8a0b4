// The matrix as a flat list of rows, so that only those in sight need to be drawn.
import { compareNames } from '../../i18n/format';
import { matches } from '../../parts/search';
import type { State } from '../../parts/state';
import { cellsOf, groupBy, isBad, isFree, lunName, worstOf, type Cell, type PortRow } from './model';
import type { Lun, San } from './types';

/** Above this many LUNs each takes one line, and they are grouped. */
export const FEW_LUNS = 12;
/** Above this many healthy LUNs they are folded into one line for each storage. */
const MANY_LUNS = 200;

export interface LunRow {
  kind: 'lun';
  key: string;
  lun: Lun;
  cells: Cell[];
  state: State;
  /** The state that decides its place. */
  rank: State;
}

export type Row =
  | LunRow
  | { kind: 'group'; key: 'attention' | 'allUp'; count: number }
  | { kind: 'bundle'; key: string; storage: string; count: number; isOpen: boolean }
  | ({ kind: 'port'; key: string } & PortRow);

export type Ranks = Map<string, State>;

export const lunRows = (san: San) =>
  san.luns.map((lun): LunRow => {
    const cells = cellsOf(lun, san.nodes);
    const state = worstOf(cells);
    return { kind: 'lun', key: lun.wwid, lun, cells, state, rank: state };
  });

export const ranksOf = (luns: LunRow[]): Ranks => new Map(luns.map(({ key, rank }) => [key, rank]));

/** Worst first, then by name. With `held` ranks each LUN keeps its place, and new ones come last. */
export function sortLuns(luns: LunRow[], held?: Ranks): LunRow[] {
  const order: State[] = ['gone', 'warning', 'ok', 'off'];
  return luns
    .map((row) =>
      held && held.get(row.key) !== row.rank ? { ...row, rank: held.get(row.key) ?? 'off' } : row,
    )
    .sort(
      (a, b) => order.indexOf(a.rank) - order.indexOf(b.rank) || compareNames(lunName(a.lun), lunName(b.lun)),
    );
}

export function isShown({ lun, state }: LunRow, text: string, only: string): boolean {
  if ((only === 'attention' && !isBad(state)) || (only === 'free' && !isFree(lun))) return false;
  return matches(text, lun.wwid, lun.name, lun.vg, lun.label, ...(lun.storages ?? []));
}

export interface Opened {
  wwid?: string;
  ports: PortRow[];
  bundles: string[];
}

export function layOut(luns: LunRow[], opened: Opened): Row[] {
  const withPaths = (rows: LunRow[]) =>
    rows.flatMap((row): Row[] =>
      row.key === opened.wwid
        ? [row, ...opened.ports.map((port): Row => ({ kind: 'port', key: `port ${port.port}`, ...port }))]
        : [row],
    );
  const bundled = (rows: LunRow[]) =>
    [...groupBy(rows, ({ lun }) => lun.storages?.join(', ') ?? '')].flatMap(([storage, members]): Row[] => {
      const isOpen = opened.bundles.includes(storage);
      const shown = isOpen
        ? members
        : members.filter(({ key, state }) => key === opened.wwid || isBad(state));
      return [
        { kind: 'bundle', key: `bundle ${storage}`, storage, count: members.length, isOpen },
        ...withPaths(shown),
      ];
    });
  if (luns.length <= FEW_LUNS) return withPaths(luns);

  const bad = luns.filter(({ rank }) => isBad(rank));
  const good = luns.filter(({ rank }) => !isBad(rank));
  const rows: Row[] = [];
  if (bad.length > 0) rows.push({ kind: 'group', key: 'attention', count: bad.length }, ...withPaths(bad));
  if (good.length > 0) rows.push({ kind: 'group', key: 'allUp', count: good.length });
  return [...rows, ...(good.length > MANY_LUNS ? bundled(good) : withPaths(good))];
}
