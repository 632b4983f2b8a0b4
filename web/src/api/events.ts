// Applies events to the cache in batches, so that a burst costs one rendering and one request for each path.
import { createStore } from '../store';
import { type Change, changeOf, type EventType, isStale } from './invalidation';
import { queryClient, refresh } from './queries';
import type { StorageStatus } from './types';

const BATCH_MS = 200;
const PROGRESS_MS = 1000;

type EventData = Partial<
  Record<'storage' | 'type' | 'status' | 'action' | 'volid' | 'node' | 'topic', string>
>;

/** Its subscribers see each event, without batching. */
export const lastVolumeEvent = createStore<EventData>({});

const changes = new Map<string, { type: Change; storage?: string }>();
const statuses = new Map<string, StorageStatus>();
let isPausing = false;

const keyOf = (row: StorageStatus) => `${row.node}/${row.storage}`;
const noteChange = (type: Change, storage?: string) => changes.set(`${type}/${storage}`, { type, storage });

function updated(row: StorageStatus): StorageStatus {
  const next = statuses.get(keyOf(row));
  if (!next) return row;
  if (next.state !== row.state) noteChange('state', row.storage);
  return { ...next, affects: row.affects };
}

function applyBatch() {
  isPausing = changes.size > 0;
  if (!isPausing) return;
  if (statuses.size > 0) {
    const overview = { queryKey: ['/cluster/storages'] };
    queryClient.setQueriesData<StorageStatus[]>(overview, (rows) => rows?.map(updated));
    // An answer under way may be older than these events.
    if (queryClient.isFetching(overview)) refresh((route) => route === '/cluster/storages');
  }
  const batch = [...changes.values()];
  refresh((route) => batch.some(({ type, storage }) => isStale(route, type, storage)));
  changes.clear();
  statuses.clear();
  setTimeout(applyBatch, BATCH_MS);
}

let progress: 'idle' | 'shown' | 'outdated' = 'idle';

/** A running task reports several times a second, and drawing all of that slows an upload down. */
function showProgress() {
  progress = 'shown';
  noteChange('task');
  if (!isPausing) applyBatch();
  setTimeout(() => {
    if (progress === 'outdated') showProgress();
    else progress = 'idle';
  }, PROGRESS_MS);
}

export function applyEvent(type: EventType, data: EventData) {
  if (type === 'task' && data.status === 'running') {
    if (progress === 'idle') showProgress();
    else progress = 'outdated';
    return;
  }
  if (type === 'volume') lastVolumeEvent.set(data);
  if (type === 'status') statuses.set(keyOf(data as StorageStatus), data as StorageStatus);
  noteChange(changeOf(type, data.topic), data.storage);
  // No other event tells that a LUN's journal, a Ceph pool or the mark of a move has changed.
  if (type === 'task' && data.status === 'stopped') {
    if (data.type?.startsWith('lun')) noteChange('lun');
    if (['imgmove', 'drain', 'separate'].includes(data.type ?? '')) noteChange('volume');
    if (data.type?.startsWith('qm')) noteChange('guest');
    if (data.type === 'drain') noteChange('alarm');
    if (data.type?.endsWith('fence')) noteChange('cluster');
    if (data.type?.startsWith('ceph')) noteChange('health');
  }
  if (!isPausing) applyBatch();
}
