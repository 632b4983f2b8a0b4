import { useEffect, useState } from 'react';
import { path, request, useApi, useCluster, useObstacle } from '../../api';
import { refresh } from '../../api/queries';
import { size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { Loaded } from '../../parts/feedback';
import { Checkboxes } from '../../parts/field';
import { Head } from '../../parts/head';
import { Issues } from '../../parts/issues';
import { ActionButtons, bandwidthField, formAction, type FormSpec, inKibibytes } from '../../parts/manage';
import { usePathParam, useQueryParam } from '../../parts/query';
import { Section } from '../../parts/section';
import { StateText } from '../../parts/state';
import { Checkbox, PageSection } from '../../pf';
import { MANAGE_STORAGES } from '../storages/actions';
import { useAwayNode } from '../storages/away';
import { splitList, storageAddress } from '../storages/names';
import { useStorages } from '../storages/use-storages';
import { exitStatus, isRunning, objectOf, outcomeOf } from '../tasks/model';
import { useTasks } from '../tasks/queries';
import { RunningTask } from '../tasks/running-task';
import { type Drain, Plan, tellMoves } from './plan';
import { t } from './texts';

const STATES = { draining: 'running', stopped: 'warning', disabled: 'off' } as const;

/** Each answer is a new plan, which all nodes work on. So events don't renew it. */
const POLL_MS = 10_000;

const drainRoute = (id: string) => path`/nodes/localhost/storage/${id}/drain`;

const startForm = (plan: Drain, wish: Record<string, string>): FormSpec => ({
  title: t('drainNamed', { id: plan.storage }),
  intro: `${tellMoves(plan)} ${t('startHelp', { id: plan.storage })}`,
  fields: [
    ...(plan.blocked?.length ? [{ name: 'partial', label: t('partial'), kind: 'flag' } as const] : []),
    { name: 'parallel', label: t('parallel'), kind: 'number', initial: '1' },
    { ...bandwidthField(), isAdvanced: false },
  ],
  derive: ({ bwlimit }) => ({ ...wish, bwlimit: inKibibytes(bwlimit) }),
  check: ({ partial }) => (partial === '0' ? t('someBlocked') : undefined),
  typeToConfirm: wish['drop-snapshots'] ? plan.storage : undefined,
  command: ['drain', plan.storage],
  async run(params) {
    // The page follows the task, not the dialog.
    await request('POST', drainRoute(plan.storage), params);
  },
});

const undrainForm = (id: string, state: Drain['state']): FormSpec => ({
  title: t(state === 'disabled' ? 'enable' : 'cancel'),
  intro: t('undrainHelp', { id }),
  command: ['undrain', id],
  run: () => request('DELETE', drainRoute(id)),
});

function Planner({ id }: { id: string }) {
  const { storages = [] } = useStorages();
  const away = useAwayNode(storages.find((storage) => storage.id === id));
  const unsure = away && t('nodeAway', { node: away });
  const obstacle = useObstacle()(MANAGE_STORAGES) ?? unsure;
  const [to, setTo] = useQueryParam('to');
  const [dropsSnapshots, setDropsSnapshots] = useState(false);
  const wish = { to, ...(dropsSnapshots && { 'drop-snapshots': '1' }) };
  const query = useApi<Drain>(to ? drainRoute(id) : undefined, wish, { gcTime: 0 });
  const options = storages
    .filter((other) => other.id !== id && !other.isDisabled)
    .map(({ id, usage }) => ({
      value: id,
      label: usage ? `${id} (${word('free', { size: size(usage.avail ?? usage.total - usage.used) })})` : id,
    }));
  return (
    <div className="stack">
      {unsure && <StateText state="warning">{unsure}</StateText>}
      <Checkboxes
        name="to"
        label={t('targets')}
        help={t(options.length > 0 ? 'targetsHelp' : 'noTargets')}
        options={options}
        value={splitList(to)}
        onChange={(ids) => setTo(ids.join())}
      />
      <Checkbox
        id="drop-snapshots"
        label={t('dropSnapshots')}
        isChecked={dropsSnapshots}
        onChange={(_, isOn) => setDropsSnapshots(isOn)}
      />
      {to && (
        <Loaded query={query}>
          {(plan) => (
            <>
              <Plan title={t('plan')} plan={plan} />
              <div className="ways">
                <ActionButtons of={[formAction(obstacle, startForm(plan, wish))]} />
              </div>
            </>
          )}
        </Loaded>
      )}
    </div>
  );
}

/** The route knows of a drain only after its first plan, so the task tells whether one runs or has failed. */
function useDrain(id: string) {
  const task = useTasks().data?.find((one) => one.type === 'drain' && objectOf(one) === id);
  const upid = task && isRunning(task) ? task.upid : undefined;
  const query = useApi<Drain>(
    drainRoute(id),
    {},
    { refetchInterval: ({ state }) => (!!upid || state.data?.state === 'draining') && POLL_MS },
  );
  useEffect(() => () => refresh((route) => route === drainRoute(id)), [id, upid]);
  const node = upid ? task?.node : query.data?.state === 'draining' && query.data.node;
  const lostNode = useCluster().nodes.find(({ name, online }) => name === node && !online)?.name;
  return {
    query,
    why: lostNode ? word('nodeIsOffline', { node: lostNode }) : reasonText(query.data?.error),
    upid: upid ?? query.data?.upid,
    state: lostNode ? 'stopped' : upid ? 'draining' : (query.data?.state ?? 'open'),
    isDone: !!task && outcomeOf(task) === 'ok',
    failure: task && outcomeOf(task) === 'failed' ? exitStatus(task) : undefined,
  } as const;
}

export function DrainPage() {
  const id = usePathParam('id');
  const { query, upid, state, why, isDone, failure } = useDrain(id);
  const undrain = formAction(useObstacle()(MANAGE_STORAGES), undrainForm(id, state));
  // A drain whose plan fails must not be beyond cancelling.
  const mayUndrain = query.data ? query.data.state !== 'open' : !!query.error;
  return (
    <>
      <Head
        title={t('drainNamed', { id })}
        parent={{ label: id, to: storageAddress(id) }}
        actions={mayUndrain && <ActionButtons of={[undrain]} isMinor />}
      >
        <span role="status">
          {state === 'open' ? (
            query.data && t('open')
          ) : (
            <StateText state={STATES[state]} why={why}>
              {t(state === 'disabled' && isDone ? 'done' : state, { id })}
            </StateText>
          )}
        </span>
      </Head>
      <PageSection>
        {state === 'open' && failure && (
          <Issues issues={[{ key: '', state: 'failed', title: t('failed'), detail: reasonText(failure) }]} />
        )}
        {state === 'draining' && upid && (
          <Section title={t('progress')}>
            <RunningTask upid={upid} />
          </Section>
        )}
        <Loaded query={query}>
          {(plan) =>
            state === 'draining'
              ? plan.moves && <Plan title={t('left')} plan={plan} />
              : state !== 'disabled' && <Planner id={id} />
          }
        </Loaded>
      </PageSection>
    </>
  );
}
