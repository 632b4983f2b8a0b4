// The API has a row for each storage on each node; the views show each storage once.
import type { Definition, Problem, StorageStatus } from '../../api/types';
import { compareNames } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import type { State } from '../../parts/state';
import { splitList } from './names';
import { contents, states, types } from './texts';

export interface Condition {
  state: State;
  label: string;
  why?: string;
  since?: number;
}

export interface Usage {
  node: string;
  used: number;
  total: number;
  avail?: number;
  staleSince?: number;
  /** Only the node knows its limits: they are configured, and lower with thin disks. */
  state?: State;
}

export interface Storage {
  id: string;
  type: string;
  description: string;
  content: string[];
  isShared: boolean;
  isDisabled: boolean;
  /** One for each node. */
  rows: StorageStatus[];
  working: StorageStatus[];
  troubled: StorageStatus[];
  condition: Condition;
  /** Of the fullest node. */
  usage?: Usage;
  /** Of the nodes that answer; errors first. */
  problems: Problem[];
  attention?: 'failed' | 'warning';
}

const STATES: Record<StorageStatus['state'], State> = {
  active: 'ok',
  degraded: 'warning',
  unresponsive: 'failed',
  broken: 'failed',
  disabled: 'off',
  unsupported: 'off',
  inactive: 'pending',
  unknown: 'pending',
};
const WORST_FIRST: State[] = ['failed', 'warning', 'pending', 'ok', 'off'];

/** A plugin's reason is a list of "CODE: sentence". */
const withoutCodes = (reason?: string) => reason?.replace(/(^|; )[A-Z][A-Z_]{4,}: /g, '$1');

export function stateOf(row: Omit<StorageStatus, 'node'>): Condition {
  if (row.node_reason) {
    return {
      state: 'off',
      label: states('nodeAway'),
      why: reasonText(row.node_reason, row.node_reason_msg),
      since: row.node_since,
    };
  }
  if (row.identity === 'differs') {
    return {
      state: 'failed',
      label: states('differs'),
      why: reasonText(row.identity_reason, row.identity_reason_msg),
    };
  }
  if (row.fenced) return { state: 'failed', label: states('fenced'), why: states('fencedWhy') };
  if (row.reason_msg?.code === 'SERVED_BY_PVE') return { state: 'off', label: states('foreign') };
  const details = { why: reasonText(withoutCodes(row.reason), row.reason_msg), since: row.since };
  if (row.state === 'inactive' && row.reason)
    return { state: 'failed', label: states('unavailable'), ...details };
  return { state: STATES[row.state], label: states(row.state), ...details };
}

export function usageOf({
  node,
  used = 0,
  total,
  avail,
  last,
  node_reason,
  node_since,
  problems,
}: StorageStatus): Usage | undefined {
  const full = problems?.find(({ code }) => code === 'STORAGE_FULL');
  const state = !full ? 'ok' : full.severity === 'error' ? 'failed' : 'warning';
  if (total) return { node, used, total, avail, state, staleSince: node_reason ? node_since : undefined };
  return last && { node, used: last.used, total: last.total, staleSince: last.time };
}

export const typeLabel = (type: string) => (types.has(type) ? types(type) : type);
export const contentLabel = (kind: string) => (contents.has(kind) ? contents(kind) : kind);

/** "NFS, filer:/vm" */
export function describe(definition: { type: string; [property: string]: unknown }): string {
  const join = (separator: string, ...names: string[]) =>
    names
      .map((name) => definition[name])
      .filter((value) => typeof value === 'string')
      .join(separator);
  const place =
    join(':', 'server', 'export', 'share', 'volume', 'portal') ||
    join('/', 'vgname', 'thinpool', 'pool', 'namespace') ||
    join(':', 'fs-name', 'subdir') ||
    join('', 'path');
  return [typeLabel(definition.type), place].filter(Boolean).join(', ');
}

/** Current figures are preferred to old ones. */
function fullest(rows: StorageStatus[]): Usage | undefined {
  const rank = ({ used, total, staleSince }: Usage) => used / total - (staleSince ? 2 : 0);
  return rows.flatMap((row) => usageOf(row) ?? []).sort((a, b) => rank(b) - rank(a))[0];
}

function problemsOf(rows: StorageStatus[]): Problem[] {
  const rank = ({ severity }: Problem) => (severity === 'error' ? 0 : 1);
  return rows
    .flatMap((row) =>
      row.node_reason ? [] : (row.problems ?? []).map((problem) => ({ node: row.node, ...problem })),
    )
    .sort((a, b) => rank(a) - rank(b));
}

function attentionOf({ state }: Condition, [worst]: Problem[]): Storage['attention'] {
  if (state === 'failed' || worst?.severity === 'error') return 'failed';
  return state === 'warning' || worst ? 'warning' : undefined;
}

function summarize(first: StorageStatus, rows: StorageStatus[], definition?: Definition): Storage {
  // A storage whose only node is offline is not "Disabled", though the other nodes say so.
  const rank = (row: StorageStatus) =>
    row.state === 'disabled' ? WORST_FIRST.length : WORST_FIRST.indexOf(stateOf(row).state);
  const worst = rows.reduce((a, b) => (rank(b) < rank(a) ? b : a), first);
  const having = (...wanted: State[]) => rows.filter((row) => wanted.includes(stateOf(row).state));
  const condition = stateOf(worst);
  const usage = fullest(rows);
  const problems = problemsOf(rows);
  return {
    id: first.storage,
    type: first.type,
    description: describe(definition ?? { type: first.type }),
    content: splitList(definition?.content ?? worst.content),
    isShared: !!first.shared,
    isDisabled: !!definition?.disable,
    rows,
    working: having('ok', 'warning'),
    troubled: ['failed', 'warning'].includes(condition.state) ? having(condition.state) : [],
    condition,
    usage,
    problems,
    attention: attentionOf(condition, problems),
  };
}

/** Those that need attention come first. */
export function groupStorages(rows: StorageStatus[], definitions: Definition[] = []): Storage[] {
  const defined = new Map(definitions.map((definition) => [definition.storage, definition]));
  const groups = new Map<string, [StorageStatus, ...StorageStatus[]]>();
  for (const row of rows) {
    const group = groups.get(row.storage);
    if (group) group.push(row);
    else groups.set(row.storage, [row]);
  }
  const rank = ({ attention }: Storage) => WORST_FIRST.indexOf(attention ?? 'ok');
  return (
    [...groups]
      // An offline node's last answer may name storages that have been removed since.
      .filter(([id, group]) => defined.has(id) || group.some((row) => !row.node_reason))
      .map(([id, group]) =>
        summarize(
          group[0],
          group.sort((a, b) => compareNames(a.node, b.node)),
          defined.get(id),
        ),
      )
      .sort((a, b) => rank(a) - rank(b) || compareNames(a.id, b.id))
  );
}
