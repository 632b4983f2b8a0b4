import { path } from '../../api/client';
import { phaseName, taskName } from './names';
import type { Task } from './types';

export type Outcome = 'running' | 'ok' | 'failed' | 'off';

/** The exit status of a task that was stopped, as in Proxmox VE. */
const INTERRUPTED = 'received interrupt';

/** Lists have the exit status in `status`, a task's own answer has it in `exitstatus`. */
export const exitStatus = (task: Task) => ('exitstatus' in task ? task.exitstatus : undefined) ?? task.status;

export function outcomeOf(task: Task): Outcome {
  const status = exitStatus(task);
  if (status.toLowerCase() === 'running') return 'running';
  if (status === INTERRUPTED) return 'off';
  return /^(OK$|WARNINGS)/.test(status) ? 'ok' : 'failed';
}

export const isRunning = (task: Task) => outcomeOf(task) === 'running';
export const nameOf = ({ type }: Task) => (taskName.has(type) ? taskName(type) : type);
export const objectOf = (task: Task) => task.object?.id ?? task.id;
export const titleOf = (task: Task) => [nameOf(task), objectOf(task)].filter(Boolean).join(': ');
export const taskPage = (upid: string) => path`/tasks/${upid}`;
export const taskRoute = (upid: string) => path`/nodes/${upid.split(':')[1] ?? ''}/tasks/${upid}`;

export function storageOf({ object }: Task): string | undefined {
  return object?.type === 'storage' || object?.type === 'volume' ? object.id.split(':')[0] : undefined;
}

/** Running first, then the newest. Tasks of one node that begin in the same second differ in `pstart`. */
export const sortTasks = <T extends Task>(tasks: T[]) =>
  [...tasks].sort(
    (a, b) => Number(isRunning(b)) - Number(isRunning(a)) || b.starttime - a.starttime || b.pstart - a.pstart,
  );

/** Whether it is a later try that has worked. Different files share the object of their storage. */
export const makesUpFor = (task: Task, failed: Task) =>
  task.type === failed.type &&
  task.node === failed.node &&
  task.object?.type !== 'storage' &&
  objectOf(task) === objectOf(failed) &&
  task.starttime > failed.starttime &&
  outcomeOf(task) === 'ok';

export function fractionDone(task: Task): number | undefined {
  const { done = 0, total = 0 } = task.progress ?? {};
  return isRunning(task) && total > 0 ? Math.min(done / total, 1) : undefined;
}

export function phaseOf(task: Task): string | undefined {
  const phase = task.progress?.phase;
  return phase !== undefined && phaseName.has(phase) ? phaseName(phase) : phase;
}

/** At the average speed so far; unknown while that is a guess from too little. */
export function secondsLeft(task: Task, now: number): number | undefined {
  // Verifying takes the bar back, so the time so far says nothing about it.
  if (task.progress?.phase === 'verifying') return undefined;
  const done = fractionDone(task) ?? 0;
  const elapsed = now - task.starttime;
  return done >= 0.01 && elapsed >= 3 ? (elapsed * (1 - done)) / done : undefined;
}

/** The page where such a task is started. A task does not record its parameters, so it can't be replayed. */
export function originOf(task: Task): string | undefined {
  const storage = storageOf(task);
  if (task.type.startsWith('lunsetup')) return '/storage/add/lun';
  if (task.type.startsWith('ceph')) return task.type.includes('pool') ? '/ceph/pools' : '/ceph';
  if (task.type === 'separate') return path`/cluster/separate/${task.id}`;
  if (task.type === 'drain') return path`/storage/${task.id}/drain`;
  if (task.type.startsWith('qm') || task.type === 'migrateall') return '/guests';
  if (task.type.startsWith('vg')) return '/san/groups';
  if (task.type === 'lunscan') return '/san';
  if (task.object?.type === 'lun') return path`/san/${task.object.id}`;
  return storage && path`/storage/${storage}`;
}
