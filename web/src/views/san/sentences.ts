import { list, size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { causeText } from './cause-texts';
import type { Cause } from './causes';
import { lunName, type Cell } from './model';
import { t } from './texts';
import type { Lun } from './types';

/** What was found, what to do, and whether guests suffer. */
export function tellCause({ kind, nodes, luns, ports, isOutage, view }: Cause): {
  title: string;
  advice: string;
} {
  const storages = [...new Set(luns.flatMap((lun) => lun.storages ?? []))];
  const values = {
    n: (kind === 'arrayPort' ? ports : nodes).length,
    nodes: list(nodes),
    luns: luns.length > 2 ? t('luns', { n: luns.length }) : list(luns.map(lunName)),
    ports: list(ports),
    storages: list(storages),
    size: size(view?.size ?? 0),
    reason: reasonText(view?.reason ?? '', view?.reason_msg),
  };
  const isLink = kind === 'nodePort' || kind === 'nodeLink' || kind === 'link';
  const advice = [causeText(`${kind}Advice`, values)];
  if (storages.length > 0 && isOutage) advice.push(causeText('outage', values));
  else if (storages.length > 0 && (isLink || kind === 'arrayPort')) advice.push(causeText('stillWorks'));
  return { title: causeText(isLink ? 'lostPaths' : kind, values), advice: advice.join(' ') };
}

export function tellContent({ held, tested, vg, content, signature, label }: Lun): string {
  if (held) return t('held');
  if (tested) return t('tested');
  if (vg) return t('vg', { vg });
  if (content === 'none') return t('empty');
  if (content === 'partitions') return t('partitions');
  if (!signature) return t('unread');
  return label ? t('labelled', { signature, label }) : signature;
}

export function tellCell(lun: Lun, { node, state, up, expected }: Cell, form: 'of' | 'pathsOf'): string {
  const view = lun.nodes[node];
  if (lun.absent?.includes(node)) return t('detached');
  if (!view) return t(state === 'off' ? 'unknown' : 'notSeen');
  if (state === 'ok' && expected === 1) return t('onePath');
  return view.state === 'nomap' && state !== 'ok' ? t('noMap') : t(form, { n: up, all: expected });
}
