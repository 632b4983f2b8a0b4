import { duration, percent, sizeOf } from '../../i18n/format';
import { Bar } from '../../parts/space';
import { useNow } from '../../parts/time';
import { fractionDone, phaseOf, secondsLeft, titleOf } from './model';
import { taskWord } from './names';
import type { Task } from './types';

/** These count guests or backups instead of bytes. */
const COUNTING = ['hafailover', 'migrateall', 'prunebackups'];

export function TaskProgress({ task }: { task: Task }) {
  const left = secondsLeft(task, useNow());
  const done = fractionDone(task);
  const phase = phaseOf(task);
  if (done === undefined || !task.progress) return null;
  return (
    <div className="task-progress">
      <span role="progressbar" aria-label={titleOf(task)} aria-valuenow={Math.round(done * 100)}>
        <Bar part={done} />
      </span>
      {phase && <span>{phase}</span>}
      <span>{percent(done)}</span>
      <span className="dim">
        {COUNTING.includes(task.type)
          ? `${task.progress.done} / ${task.progress.total}`
          : sizeOf(task.progress.done, task.progress.total)}
      </span>
      <time className="dim">{left !== undefined && taskWord('left', { time: duration(left) })}</time>
    </div>
  );
}
