import { useMemo } from 'react';
import { useApi, useUser } from '../../api';
import { seenTasks } from '../../api/seen-tasks';
import { DAY, now } from '../../i18n/format';
import { useStore } from '../../store';
import { makesUpFor, outcomeOf, sortTasks, taskRoute } from './model';
import type { LogLine, TaskRow, TaskStatus } from './types';

export function useTasks() {
  const { data, error } = useApi<TaskRow[]>('/cluster/tasks');
  return { data: useMemo(() => data && sortTasks(data), [data]), error };
}

export const useTask = (upid: string | undefined) =>
  useApi<TaskStatus>(upid ? `${taskRoute(upid)}/status` : undefined);

export const useTaskLog = (upid: string) => useApi<LogLine[]>(`${taskRoute(upid)}/log`, { limit: 0 });

/** The user's own failures of the last day that this browser has not shown yet. */
export function useUnseenFailures(): TaskRow[] {
  const user = useUser();
  const upids = useStore(seenTasks);
  const { data: tasks = [] } = useTasks();
  return tasks.filter(
    (task) =>
      task.user === user &&
      outcomeOf(task) === 'failed' &&
      (task.endtime ?? 0) > now() - DAY &&
      !upids.includes(task.upid) &&
      !tasks.some((other) => makesUpFor(other, task)),
  );
}

export function useTaskAttention() {
  const count = useUnseenFailures().length;
  return count > 0 ? { state: 'failed' as const, count } : undefined;
}
