// The failed tasks whose reason this browser has shown.
import { createStore } from '../store';

const KEY = 'seen-tasks';
const MAX = 200;

export const seenTasks = createStore(globalThis.localStorage?.getItem(KEY)?.split('\n') ?? []);

export function markSeen(upid: string | undefined) {
  if (!upid || seenTasks.get().includes(upid)) return;
  seenTasks.set([upid, ...seenTasks.get()].slice(0, MAX));
  localStorage.setItem(KEY, seenTasks.get().join('\n'));
}
