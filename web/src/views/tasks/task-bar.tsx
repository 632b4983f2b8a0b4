import { useEffect } from 'react';
import { Link } from 'wouter';
import { word } from '../../i18n/words';
import { announce } from '../../parts/announce';
import { StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { isRunning, nameOf, outcomeOf, taskPage, titleOf } from './model';
import { taskWord } from './names';
import { useTasks, useUnseenFailures } from './queries';
import { TaskProgress } from './task-progress';
import './task-bar.css';

/** The newest running task, and a failed one of the user until it was seen. */
export function TaskBar() {
  const { data: tasks } = useTasks();
  const running = tasks?.filter(isRunning) ?? [];
  const [newest] = running;
  const last = tasks?.[running.length];
  const [failed] = useUnseenFailures();
  const failure = failed && `${taskWord('failed')}: ${titleOf(failed)} (${failed.node})`;
  useEffect(() => {
    if (failure) announce(failure);
  }, [failure]);

  return (
    <footer className="task-bar" aria-label={word('tasks')}>
      {failed && (
        <Link href={taskPage(failed.upid)}>
          <StateText state="failed">{failure}</StateText>
        </Link>
      )}
      {newest && (
        <Link href={taskPage(newest.upid)}>
          <StateText state="running">{titleOf(newest)}</StateText>
        </Link>
      )}
      {newest && <TaskProgress task={newest} />}
      {tasks && !newest && !failed && <span className="dim">{taskWord('idle')}</span>}
      <span className="last-task dim varies">
        {last && (
          <>
            {taskWord('last', { task: `${nameOf(last)} (${last.node})`, outcome: taskWord(outcomeOf(last)) })}{' '}
            <Ago time={last.endtime ?? last.starttime} />
          </>
        )}
      </span>
      {newest && <Link href="/tasks?only=running">{taskWord('count', { n: running.length })}</Link>}
    </footer>
  );
}
