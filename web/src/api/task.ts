import { ApiError, path, request, translateOnRead } from './client';
import { TEMPORARY } from './queries';
import { session } from './session';
import type { TaskStatus } from './types';

const RETRY_MS = 1000;

/** If the answer names a task, waits for its result; throws the reason if it fails. */
export async function finished<T = unknown>(answer: unknown): Promise<T> {
  const upid: unknown = await answer;
  if (typeof upid !== 'string' || !upid.startsWith('UPID:')) return upid as T;
  const route = path`/nodes/${upid.split(':')[1] ?? ''}/tasks/${upid}/status`;
  let task: TaskStatus | undefined;
  while (task?.status !== 'stopped') {
    try {
      task = await request<TaskStatus>('GET', route, { wait: 30, seen: task?.seq ?? 0 });
    } catch (error) {
      // These say nothing about the task, and a user who took them for its failure would run it twice.
      if (!(error instanceof ApiError) || ![401, ...TEMPORARY].includes(error.status)) throw error;
      do {
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      } while (session.get()?.isExpired);
    }
  }
  const outcome = task.exitstatus ?? '';
  if (!/^(OK$|WARNINGS)/.test(outcome))
    throw translateOnRead(new ApiError(500, outcome, {}, upid), 'message', task.exitstatus_msg);
  return task.result as T;
}
