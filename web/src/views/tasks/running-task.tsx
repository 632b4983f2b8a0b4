import { Link } from 'wouter';
import { taskPage } from './model';
import { useTask } from './queries';
import { TaskProgress } from './task-progress';
import { t } from './texts';

/** A task's progress where it was started, and the way to its log and Stop button. */
export function RunningTask({ upid, onLeave }: { upid: string; onLeave?: () => void }) {
  const { data } = useTask(upid);
  return (
    <div>
      {data && <TaskProgress task={data} />}
      <Link href={taskPage(upid)} onClick={onLeave}>
        {t('showTask')}
      </Link>
    </div>
  );
}
