import { list } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import type { State } from '../../parts/state';
import type { Outlook, Status } from './queries';
import { reasons, t } from './texts';

/** Reasons that pass by themselves. */
const PASSING = ['in-progress', 'start-order'];

const isFailingOver = ({ state, reason_code }: Status) =>
  state === 'fence' || state === 'recovery' || reason_code === 'node-lost';

export function stateOf(resource: Status): State {
  const { state = '', reason_code } = resource;
  if (state === 'error' || isFailingOver(resource)) return 'failed';
  if (reason_code && !PASSING.includes(reason_code)) return 'warning';
  if (state === 'started') return 'ok';
  return ['stopped', 'disabled', 'ignored', 'ignore', 'freeze'].includes(state) ? 'off' : 'running';
}

/** The daemon's sentence advises commands, so the page has its own. */
export function reasonOf({ reason = '', reason_code = '', reason_about: about = {} }: Status): string {
  const name = about.node ?? about.storage ?? about.resource ?? about.rule ?? t('hiddenName');
  return reasons.has(reason_code) ? reasons(reason_code, { name }) : reasonText(reason);
}

/** The sentence that leads the page. What is wrong now comes before what could go wrong. */
export function lead(rows: Status[], outlook?: Outlook): [State, string] {
  const resources = rows.filter(({ type }) => type === 'service');
  const names = (some: Status[]) => list(some.map(({ sid = '' }) => sid));
  const failing = resources.filter(isFailingOver);
  const troubled = resources.filter((one) => ['failed', 'warning'].includes(stateOf(one)));
  const isDisarmed = rows.some((row) => row['armed-state'] === 'disarmed');
  if (rows.some(({ quorate }) => quorate === 0)) return ['failed', t(isDisarmed ? 'disarmed' : 'noQuorum')];
  if (isDisarmed) return ['warning', t('disarmed')];
  if (resources.length === 0) return ['off', t('none')];
  if (failing.length > 0) return ['failed', t('failover', { names: names(failing) })];
  if (troubled.length > 0) return ['warning', t('troubled', { names: names(troubled) })];
  if (!outlook) return ['pending', word('loading')];
  if (outlook.ready)
    return ['ok', t('ready', { n: Math.max(...outlook.failures.map(({ seconds }) => seconds)) })];
  const failure = outlook.failures.find(({ absorbed }) => !absorbed);
  const lost = failure?.resources.filter(({ lost }) => lost).map(({ sid }) => sid) ?? [];
  return ['warning', failure ? t('notAbsorbed', { node: failure.nodes, names: list(lost) }) : t('unsafe')];
}

/** "n1:2,n2" as the values of a form. */
export const prioritiesOf = (nodes = ''): Record<string, string> =>
  Object.fromEntries(
    nodes
      .split(/[\s,;]+/)
      .filter(Boolean)
      .map((entry) => entry.split(':'))
      .map(([node, priority = '0']) => [`@${node}`, priority]),
  );

export const nodeList = (values: Record<string, string>) =>
  Object.entries(values)
    .filter(([key, priority]) => key.startsWith('@') && priority)
    .map(([key, priority]) => key.slice(1) + (priority === '0' ? '' : `:${priority}`))
    .join();
