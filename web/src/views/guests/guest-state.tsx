import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { type State, StateText } from '../../parts/state';
import type { Guest } from './queries';
import { t } from './texts';

const STATES: Record<Guest['status'], State> = {
  running: 'ok',
  stopped: 'off',
  paused: 'warning',
  'io-error': 'failed',
  migrating: 'running',
  restarting: 'warning',
  unknown: 'gone',
};

function labelOf({ status }: Guest) {
  if (status === 'unknown') return word('unknown');
  return t(status === 'io-error' ? 'ioError' : status);
}

function explain({ status, state, node, target, problem, problems: [first] }: Guest) {
  if (status === 'migrating') return target && t('toNode', { node: target });
  if (status === 'restarting') return t('haRestarts');
  if (status === 'unknown') return t('nodeUnasked', { node });
  if (first) return reasonText(first.summary, first.summary_msg);
  return status === 'paused' && state !== 'paused' ? state : reasonText(problem);
}

/** A guest with a problem is never green. */
export function GuestState({ guest }: { guest: Guest }) {
  const { status, problem, problems } = guest;
  const isTroubled = status === 'running' && (!!problem || problems.length > 0);
  return (
    <StateText state={isTroubled ? 'warning' : STATES[status]} why={explain(guest)}>
      {labelOf(guest)}
    </StateText>
  );
}
