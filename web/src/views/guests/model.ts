import { reasonText } from '../../i18n/reasons';
import type { State } from '../../parts/state';
import type { Outlook, Resource } from '../ha/queries';
import { t as haText } from '../ha/texts';
import type { Guest } from './queries';
import { t } from './texts';

/** Nodes can have guests of the same name. If `node` has none, the guest has migrated or failed over. */
export function findGuest<T extends Pick<Guest, 'id' | 'node' | 'running'>>(
  guests: T[],
  id: string,
  node: string,
) {
  const namesakes = guests.filter((guest) => guest.id === id);
  return (
    namesakes.find((guest) => guest.node === node) ?? namesakes.find(({ running }) => running) ?? namesakes[0]
  );
}

export interface Verdict {
  state: State;
  text: string;
  why?: string;
}

/** Whether a guest under HA would restart if its node failed. */
export function failoverVerdict(
  { sid, state = 'started' }: Pick<Resource, 'sid' | 'state'>,
  node: string,
  { failures, problems, summary }: Outlook,
  isDisarmed: boolean,
): Verdict {
  const no = (why?: string): Verdict => ({ state: 'warning', text: t('noFailover', { node }), why });
  const failure = failures.find(({ nodes }) => nodes === node);
  const fate = failure?.resources.find((one) => one.sid === sid);
  if (isDisarmed) return no(haText('disarmed'));
  if (state !== 'started') return { ...no(t('notKeptRunning')), state: 'off' };
  if (failure && !failure.quorate) return no(haText('quorumWouldGo'));
  // If there are plans, the summary is about other nodes or guests.
  if (!failure || !fate) return no(failures.length > 0 ? t('noPlan') : reasonText(summary));
  if (!fate.to || fate.lost) return no(reasonText(fate.reason ?? summary));
  const text = t('failsOver', { node, target: fate.to, n: failure.seconds });
  return problems.length > 0 ? { state: 'warning', text, why: haText('unsafe') } : { state: 'ok', text };
}
