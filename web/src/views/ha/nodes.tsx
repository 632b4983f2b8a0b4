import { Switch } from '@patternfly/react-core/dist/esm/components/Switch';
import { path, request, useApi, useObstacle } from '../../api';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { formAction, type FormSpec, ItemList } from '../../parts/manage';
import { Named, type State, StateText } from '../../parts/state';
import { type Device, powerActions } from './power';
import { CONSOLE, type Status, useOutlook, useStatusOf } from './queries';
import { nodeStates, t } from './texts';

const STATES: Record<string, State> = {
  active: 'ok',
  idle: 'ok',
  'maintenance mode': 'off',
  'shutdown mode': 'off',
};

const NodeState = ({ row: { state = '', fenced } }: { row: Status }) => (
  <StateText state={fenced ? 'failed' : (STATES[state] ?? 'failed')} why={!!fenced && t('fenced')}>
    {nodeStates.has(state) ? nodeStates(state) : state}
  </StateText>
);

export const maintenanceForm = (node: string, isOn: boolean): FormSpec => ({
  title: t(isOn ? 'endMaintenance' : 'beginMaintenance'),
  intro: t(isOn ? 'guestsReturn' : 'guestsLeave', { node }),
  command: ['ha', 'crm-command', 'node-maintenance', isOn ? 'disable' : 'enable', node],
  warns: !isOn,
  run: (params) => request('PUT', path`/cluster/ha/nodes/${node}`, { ...params, maintenance: !isOn }),
});

function Maintenance({ row: { node = '', maintenance } }: { row: Status }) {
  const { obstacle, run } = formAction(useObstacle()(CONSOLE), maintenanceForm(node, !!maintenance));
  return (
    <span title={obstacle}>
      <Switch
        aria-label={`${t('maintenance')}: ${node}`}
        isChecked={!!maintenance}
        isDisabled={!!obstacle}
        hasCheckIcon
        onChange={run}
      />
    </span>
  );
}

/** Where its guests would go. */
function Fates({ node }: { node?: string }) {
  const failure = useOutlook().data?.failures.find(({ nodes }) => nodes === node);
  const lost = failure?.resources.filter(({ lost }) => lost) ?? [];
  if (!failure) return null;
  if (!failure.quorate) return <StateText state="warning">{t('quorumWouldGo')}</StateText>;
  if (lost.length > 0)
    return (
      <StateText state="warning" why={reasonText(lost[0]?.reason)}>
        {t('noRestart', { names: lost.map(({ sid }) => sid).join(', ') })}
      </StateText>
    );
  return (
    failure.resources
      .filter(({ to }) => to)
      .map(({ sid, to }) => `${sid} → ${to}`)
      .join(', ') || <span className="dim">{t('nothingMoves')}</span>
  );
}

const confirmOffForm = (node: string): FormSpec => ({
  title: t('confirmOff', { node }),
  intro: t('confirmOffHelp'),
  typeToConfirm: node,
  command: ['ha', 'confirm-off', node],
  run: () => request('POST', path`/cluster/ha/nodes/${node}/confirm-off`),
});

export function Nodes() {
  const obstacle = useObstacle();
  const { data: devices } = useApi<Device[]>('/cluster/ha/fence-devices');
  const deviceOf = (name?: string) => devices?.find(({ node }) => node === name);
  function agentOf({ node }: Status) {
    const { agent, error } = deviceOf(node) ?? {};
    return error ? (
      <StateText state="failed" why={error}>
        {agent}
      </StateText>
    ) : (
      (agent ?? <span className="dim">{word('none')}</span>)
    );
  }
  return (
    <ItemList<Status>
      title={word('nodes')}
      query={useStatusOf('lrm')}
      rowKey={({ node = '' }) => node}
      columns={[
        {
          title: word('node'),
          width: 12,
          cell: ({ node = '' }) => <Named to={path`/nodes/${node}`} name={node} />,
        },
        { title: word('state'), cell: (row) => <NodeState row={row} /> },
        { title: t('ifItFails'), width: 25, wideOnly: true, cell: ({ node }) => <Fates node={node} /> },
        {
          title: t('watchdog'),
          wideOnly: true,
          cell: ({ watchdog }) =>
            watchdog ? t('armedFor', { n: watchdog }) : <span className="dim">{t('notArmed')}</span>,
        },
        { title: t('agent'), wideOnly: true, cell: agentOf },
        { title: t('maintenance'), width: 12, cell: (row) => <Maintenance row={row} /> },
      ]}
      actions={({ node = '', state }) => [
        ...powerActions(node, deviceOf(node), obstacle({ privilege: 'Sys.Modify' })),
        ...(state === 'down' || state === 'offline'
          ? [formAction(obstacle(CONSOLE), confirmOffForm(node))]
          : []),
      ]}
    />
  );
}
