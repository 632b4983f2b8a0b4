import { ApiError, path, request, translateOnRead } from './client';
import { TEMPORARY } from './queries';
import { session } from './session';
import type { Schema, TaskStatus } from './types';

const RETRY_MS = 1000;

export const isUpid = (answer: unknown): answer is string =>
  typeof answer === 'string' && answer.startsWith('UPID:');

const routeOf = (upid: string) => path`/nodes/${upid.split(':')[1] ?? ''}/tasks/${upid}`;

/** If the answer names a task, waits for its result; throws the reason if it fails. */
export async function finished<T = unknown>(answer: unknown): Promise<T> {
  const upid: unknown = await answer;
  if (!isUpid(upid)) return upid as T;
  const route = `${routeOf(upid)}/status`;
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
  if (!/^(OK$|WARNINGS)/.test(outcome)) {
    const error = new ApiError(500, outcome, {}, upid, task.exitstatus_msg);
    error.objects = task['error-objects'];
    throw translateOnRead(error, 'message', task.exitstatus_msg);
  }
  return task.result as T;
}

/** The mark of a warning in a task's log. The lines that a task has copied from another node are indented. */
const WARNING = /^\s*(?:warning|WARN): (.+)/;

export const warningsIn = (log: Schema<'LogLine'>[]) => [
  ...new Set(log.flatMap((line) => WARNING.exec(line.t)?.[1] ?? [])),
];

export const readWarnings = async (upid: string) =>
  warningsIn(await request('GET', `${routeOf(upid)}/log`, { limit: 0 }));
