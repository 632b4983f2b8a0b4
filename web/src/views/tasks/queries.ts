import { useMemo } from 'react';
import { useApi, useUser } from '../../api';
import { DAY, now } from '../../i18n/format';
import { createStore, useStore } from '../../store';
import { outcomeOf, sortTasks, taskRoute } from './model';
import type { TaskRow, TaskStatus } from './types';

const SEEN_KEY = 'seen-tasks';
const SEEN_MAX = 200;
const seen = createStore(localStorage.getItem(SEEN_KEY)?.split('\n') ?? []);

export function markSeen(upids: string[]) {
  const added = upids.filter((upid) => !seen.get().includes(upid));
  if (added.length === 0) return;
  seen.set([...added, ...seen.get()].slice(0, SEEN_MAX));
  localStorage.setItem(SEEN_KEY, seen.get().join('\n'));
}

export function useTasks() {
  const { data, error } = useApi<TaskRow[]>('/cluster/tasks');
  return { data: useMemo(() => data && sortTasks(data), [data]), error };
}

export const useTask = (upid: string | undefined) =>
  useApi<TaskStatus>(upid ? `${taskRoute(upid)}/status` : undefined);

/** The user's own failures of the last day that this browser has not shown yet. */
export function useUnseenFailures(): TaskRow[] {
  const user = useUser();
  const upids = useStore(seen);
  const { data: tasks = [] } = useTasks();
  return tasks.filter(
    (task) =>
      task.user === user &&
      outcomeOf(task) === 'failed' &&
      (task.endtime ?? 0) > now() - DAY &&
      !upids.includes(task.upid),
  );
}

export function useTaskAttention() {
  const count = useUnseenFailures().length;
  return count > 0 ? { state: 'failed' as const, count } : undefined;
}
