import { finished, request, useChange } from '../../api';
import { reasonText } from '../../i18n/reasons';
import { ActionButton, ActionMenu } from '../../parts/actions';
import { ErrorNote } from '../../parts/feedback';
import { SameAs } from '../../parts/same-as';
import { Sentence } from '../../parts/sentence';
import { StateText } from '../../parts/state';
import { RunningTask } from '../tasks/running-task';
import { Release } from './endings';
import { awaitsRelease, type Phase, type Separation } from './model';
import { separationPath, useSeparateObstacle } from './queries';
import { commandLabel, stageState, t } from './texts';

/** A guest may get a shared disk, or the node a storage, after these have run. */
const REPEATABLE: Partial<Record<Phase, Phase[]>> = {
  detach: ['move'],
  verify: ['move', 'detach'],
  isolate: ['move', 'detach', 'verify'],
};

function Situation({ separation }: { separation: Separation }) {
  const { node, state, phase, next, error } = separation;
  const command = commandLabel(phase);
  switch (state) {
    case 'running':
      return (
        <StateText state="running">
          <b>
            {stageState('running')}: {command}
          </b>
        </StateText>
      );
    case 'done':
      return (
        <StateText state={awaitsRelease(separation) ? 'pending' : 'ok'}>
          <b>{t('done', { node })}</b>
          {awaitsRelease(separation) && <p>{t('next', { command: commandLabel('release') })}</p>}
          <p>{t('afterwards', { node })}</p>
        </StateText>
      );
    case 'waiting':
      return (
        <StateText state="pending">
          <b>{t('next', { command: commandLabel(next ?? phase) })}</b>
          <p>{t('reversible')}</p>
        </StateText>
      );
    default:
      return (
        <StateText state="failed">
          <b>
            {stageState(state)}: {command}
          </b>
          <p>
            <Sentence text={reasonText(error)} />
          </p>
        </StateText>
      );
  }
}

/** Where the separation stands, and the command that continues it. Isolating has its own dialog. */
export function NextStep({ separation }: { separation: Separation }) {
  const { node, state, phase, next, upid, can_abort: isReversible } = separation;
  const run = useChange((command: Phase) => finished(request('POST', `${separationPath(node)}/${command}`)));
  const isBusy = state === 'running' || run.isPending;
  const obstacle = useSeparateObstacle() ?? (isBusy ? t('busy') : undefined);
  const isRetry = next === phase && (state === 'failed' || state === 'interrupted');
  const repeats = (next && isReversible ? (REPEATABLE[next] ?? []) : []).map((command) => ({
    label: commandLabel(command),
    obstacle,
    run: () => run.mutate(command),
  }));
  return (
    <div className="panel">
      <div role="status">
        <Situation separation={separation} />
      </div>
      {state === 'running' && <RunningTask upid={upid} />}
      {!isBusy && run.error?.message !== reasonText(separation.error) && <ErrorNote error={run.error} />}
      {isRetry && next === 'prepare' && <p>{t('reenter')}</p>}
      {awaitsRelease(separation) && (
        <div className="ways">
          <Release node={node} />
        </div>
      )}
      {next && (
        <>
          <div className="ways">
            {next !== 'isolate' && (
              <ActionButton obstacle={obstacle} onClick={() => run.mutate(next)}>
                {isRetry ? t('tryAgain') : commandLabel(next)}
              </ActionButton>
            )}
            {repeats.length > 0 && <ActionMenu label={t('repeat')} actions={repeats} />}
          </div>
          <SameAs words={['pvesm', 'separate', next, node]} />
        </>
      )}
    </div>
  );
}
