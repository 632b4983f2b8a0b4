import { useEffect } from 'react';
import { Link, useLocation } from 'wouter';
import { request, useChange, useObstacle, useUser } from '../../api';
import { useMay } from '../../api/obstacle';
import { markSeen } from '../../api/seen-tasks';
import { warningsIn } from '../../api/task';
import { reasonText } from '../../i18n/reasons';
import { ActionButton } from '../../parts/actions';
import { ErrorNote, Loaded } from '../../parts/feedback';
import { Warnings } from '../../parts/outcome';
import { StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { exitStatus, nameOf, objectOf, originOf, outcomeOf, taskRoute } from './model';
import { taskWord } from './names';
import { useTask, useTaskLog } from './queries';
import { TaskLog } from './task-log';
import { TaskProgress } from './task-progress';
import { stepText, t } from './texts';
import type { TaskStatus } from './types';
import './tasks.css';

const STEP_STATES = { waiting: 'pending', running: 'running', done: 'ok', failed: 'failed' } as const;
const COPIES = ['imgcopy', 'imgupload', 'download', 'export', 'import'];

const stoppingMeans = ({ type }: TaskStatus) =>
  t(COPIES.includes(type) ? 'stopCopy' : type === 'lunsetup' ? 'stopSetup' : 'stopOther');

const Steps = ({ task }: { task: TaskStatus }) => (
  <ol className="task-steps" aria-label={t('steps')}>
    {task.steps?.map(({ name, state }) => (
      <li key={name} className={state === 'waiting' ? 'dim' : undefined}>
        <StateText state={STEP_STATES[state]}>
          {stepText.has(name) ? stepText(name) : name}
          <span className="pf-v6-screen-reader">
            : {state === 'waiting' ? t('waiting') : taskWord(STEP_STATES[state])}
          </span>
        </StateText>
      </li>
    ))}
  </ol>
);

function Details({ task }: { task: TaskStatus }) {
  const { upid, node, user } = task;
  const outcome = outcomeOf(task);
  const mayDrain = useMay('Datastore.Allocate', '/storage');
  const origin = (task.type !== 'drain' || mayDrain) && originOf(task);
  const { data: log = [] } = useTaskLog(upid);
  const [here] = useLocation();
  const privilege = useUser() === user ? undefined : 'Sys.Modify';
  const obstacle = useObstacle()({ privilege, path: `/nodes/${node}`, node, readOnly: true });
  const stop = useChange(() => request('DELETE', taskRoute(upid)));
  useEffect(() => {
    if (outcome === 'failed') markSeen(upid);
  }, [outcome, upid]);

  return (
    <>
      <header>
        <h2>
          {nameOf(task)}
          <small>{objectOf(task)}</small>
        </h2>
        {outcome === 'running' && (
          <ActionButton
            variant="secondary"
            size="sm"
            onClick={() => stop.mutate()}
            obstacle={obstacle ?? (task.can_stop === 0 ? t('cannotStop') : undefined)}
          >
            {t('stop')}
          </ActionButton>
        )}
      </header>
      <div role="status">
        <StateText state={outcome}>
          {outcome === 'failed' ? reasonText(exitStatus(task), task.exitstatus_msg) : taskWord(outcome)}
        </StateText>
      </div>
      {outcome === 'failed' && origin && origin !== here && <Link href={origin}>{t('again')}</Link>}
      <Warnings of={warningsIn(log)} />
      <ErrorNote error={stop.error} />
      <TaskProgress task={task} />
      <div className="dim">
        <p>
          {t('startedBy', { user, node })} <Ago time={task.starttime} />
        </p>
        {outcome === 'running' && task.can_stop !== 0 && <p>{stoppingMeans(task)}</p>}
      </div>
      {task.steps && <Steps task={task} />}
      <TaskLog upid={upid} />
    </>
  );
}

/** A task with its progress, its steps and its log as it is written. */
export function TaskPanel({ upid }: { upid: string }) {
  return (
    <section className="panel task-panel" aria-label={t('task')}>
      <Loaded query={useTask(upid)}>{(task) => <Details key={upid} task={task} />}</Loaded>
    </section>
  );
}
