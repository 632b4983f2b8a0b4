import { compareNames, list } from '../../i18n/format';
import { commandOptions, filled } from '../add/values';
import { cellsOf, lunName, wwidEnd, type Cell } from '../san/model';
import { t as sanText } from '../san/texts';
import type { Lun, LunDetail, San, SanNode } from '../san/types';
import { t } from './texts';

export const STEPS = ['lun', 'group', 'storage', 'check'] as const;
export type Step = (typeof STEPS)[number];

export interface Draft {
  wwid: string;
  /** What the user typed to allow erasing and, if it was right, the signature that the LUN had at that moment. */
  erase?: { typed: string; signature?: string };
  vgname: string;
  /** Follows the name of the volume group until it is edited. */
  storage?: string;
  content: string[];
  snapshots?: boolean;
  thin?: boolean;
  discard?: boolean;
  /** The array is tested unless the user declines, as for one that is in production. */
  skipsTest?: boolean;
  /** The nodes that use the storage. None: all. */
  nodes?: string[];
  /** The storage of the target that the nodes have just logged in to. */
  via?: string;
  /** The LUN as a volume of its target's storage, which then can't be removed from under the group. */
  base?: string;
}

export interface Target {
  storage: string;
  type: string;
  target?: string;
}

export interface Candidate {
  lun: Lun;
  cells: Cell[];
  /** Why it can't be chosen. */
  refusal?: string;
  warning?: string;
}

export const hasData = (lun: Lun) => lun.content !== 'none';
export const storageId = (draft: Draft) => draft.storage ?? draft.vgname;

export function refusalOf(lun: Lun): string | undefined {
  if (lun.storages?.length) return sanText('inUse', { storages: list(lun.storages) });
  if (lun.held) return sanText('held');
  if (lun.tested) return t('waitForTest');
  if (lun.vg) return t('hasGroup');
  return hasData(lun) && !lun.signature ? t('unreadable') : undefined;
}

/** The LUN as it will be once the setup has allowed it: a missing multipath map is no obstacle. */
function withMaps(lun: Lun): Lun {
  const views = Object.entries(lun.nodes).map(
    ([node, view]) => [node, view.state === 'nomap' ? { ...view, state: 'ok' } : view] as const,
  );
  return { ...lun, nodes: Object.fromEntries(views) };
}

/** Empty and healthy LUNs first, those that can't be chosen last. */
export function candidates(san: San): Candidate[] {
  const rank = ({ refusal, warning }: Candidate) => (refusal ? 2 : warning ? 1 : 0);
  return san.luns
    .map((lun) => {
      const cells = cellsOf(withMaps(lun), san.nodes);
      const notReady = cells.filter(({ state }) => state !== 'ok').map(({ node }) => node);
      const warning =
        notReady.length > 0
          ? t('notReady', { nodes: list(notReady) })
          : hasData(lun)
            ? t('erases')
            : undefined;
      return { lun, cells, refusal: refusalOf(lun), warning };
    })
    .sort((a, b) => rank(a) - rank(b) || compareNames(lunName(a.lun), lunName(b.lun)));
}

/** Only what the user has seen and confirmed is erased, not data that appeared on the LUN afterwards. */
export const confirmation = (lun: Lun, typed: string) => ({
  typed,
  signature: typed === wwidEnd(lun) ? lun.signature : undefined,
});

export const signatureToErase = (draft: Draft) => draft.erase?.signature;

/** What the user still has to answer in this step. */
export function missingIn(step: Step, draft: Draft, lun: Lun | undefined): string | undefined {
  switch (step) {
    case 'lun':
      if (!lun) return t('needLun');
      return (
        refusalOf(lun) ??
        (hasData(lun) && signatureToErase(draft) !== lun.signature ? t('needConfirmation') : undefined)
      );
    case 'group':
      return draft.vgname ? undefined : t('needName');
    case 'storage':
      if (!storageId(draft)) return t('needName');
      return draft.content.length > 0 ? undefined : t('needContent');
    case 'check':
      return undefined;
  }
}

export function baseOf(lun: LunDetail | undefined, definitions: Target[] = []): string | undefined {
  for (const { target, hctl } of Object.values(lun?.nodes ?? {}).flatMap(({ paths = [] }) => paths)) {
    const found = target && definitions.find((one) => one.type === 'iscsi' && one.target === target);
    if (found && hctl) return `${found.storage}:${hctl.split(':').slice(1).join('.')}.scsi-${lun?.wwid}`;
  }
  return undefined;
}

/** Whether the LUN supports discard on every node that sees it. */
export function canDiscard(lun?: { nodes: Record<string, { discard?: unknown }> }) {
  const views = Object.values(lun?.nodes ?? {});
  return views.length > 0 && views.every(({ discard }) => discard);
}

/** Says why the nodes outside `seeing` can't use the LUN. A node that does not answer may well see it. */
export function whyLeftOut(nodes: SanNode[], seeing: string[]): string {
  const others = nodes.filter(({ node }) => !seeing.includes(node));
  const silent = others.filter(({ online, error }) => !online || error);
  const blind = others.filter((node) => !silent.includes(node));
  const say = (key: 'notVisible' | 'notChecked', some: SanNode[]) =>
    some.length > 0 ? [t(key, { nodes: list(some.map(({ node }) => node)) })] : [];
  return [...say('notVisible', blind), ...say('notChecked', silent)].join(' ');
}

const nodeOption = ({ nodes = [] }: Draft) => filled({ nodes: nodes.join() });

const diskOptions = ({ snapshots, thin, discard, base = '' }: Draft) =>
  filled({
    base,
    'snapshot-as-volume-chain': snapshots && !thin ? '1' : '',
    thin: thin ? '1' : '',
    'on-volume-remove': discard ? 'discard=1' : '',
  });

/** The test needs a LUN that has never been written to. */
export const testsArray = (draft: Draft) => !draft.skipsTest && !signatureToErase(draft);

export function paramsOf(draft: Draft) {
  const signature = signatureToErase(draft);
  return {
    wwid: draft.wwid,
    vgname: draft.vgname,
    storage: storageId(draft),
    content: draft.content.join(),
    scan: '1',
    'test-array': testsArray(draft) ? '1' : '0',
    ...nodeOption(draft),
    ...diskOptions(draft),
    ...(signature && { force: '1', 'wipe-signature': signature }),
  };
}

export function commandOf(draft: Draft): string[] {
  const { wwid, vgname, storage, content, 'wipe-signature': signature } = paramsOf(draft);
  return [
    ...['pvesm', 'add', 'lvm', storage, '--lun', wwid],
    ...(vgname === storage ? [] : ['--vgname', vgname]),
    ...commandOptions(undefined, { content, ...nodeOption(draft), ...diskOptions(draft) }),
    ...(testsArray(draft) ? [] : ['--test-array', '0']),
    ...(signature ? ['--force', '1', '--wipe-signature', signature] : []),
  ];
}
