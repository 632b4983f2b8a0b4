// A file is sent as one stream, so that a long round trip costs nothing, and the daemon keeps what has arrived.
// Uploads go on while the user looks at other views.
import { request } from '../../api';
import { ApiError, send, sendForm } from '../../api/client';
import { refresh, TEMPORARY } from '../../api/queries';
import { markSeen } from '../../api/seen-tasks';
import type { PartialUpload } from '../../api/types';
import { now } from '../../i18n/format';
import { announce } from '../../parts/announce';
import { createStore } from '../../store';
import { outcomeOf } from '../tasks/model';
import type { TaskRow } from '../tasks/types';
import { checksumParams } from './file-params';
import { t } from './texts';

export interface Upload {
  volid: string;
  route: string;
  file: File;
  content: string;
  filename: string;
  checksum: string;
}

export interface Progress {
  sent: number;
  /** Bytes a second. */
  speed?: number;
  error?: Error & Partial<ApiError>;
  controller?: AbortController;
}

const RETRY_MS = 1000;
const RETRIES = 10;

export const uploads = createStore(new Map<Upload, Progress>());

function report(upload: Upload, change: Partial<Progress> | undefined) {
  const next = new Map(uploads.get());
  if (change) next.set(upload, { sent: 0, ...next.get(upload), ...change });
  else next.delete(upload);
  uploads.set(next);
}

/** It must be verified also if the upload is resumed after a reload. */
const checksumKey = (volid: string) => `checksum ${volid}`;
export const earlierChecksum = (volid: string) => localStorage.getItem(checksumKey(volid)) ?? '';

/** The key lets the daemon recognize the same file, even after a reload of the page. */
const keyOf = ({ size, lastModified }: File) => `${size}-${lastModified}`;
const paramsOf = ({ file, content, filename }: Upload) => ({ content, filename, key: keyOf(file) });

export const askOffset = (upload: Upload) =>
  request<PartialUpload>('GET', `${upload.route}/partial`, paramsOf(upload));

/** After a lost connection, the daemon answers 409 until it has noticed that. */
export async function patiently<T>(work: () => Promise<T>, signal?: AbortSignal) {
  for (let tries = 1; ; tries++) {
    try {
      return await work();
    } catch (error) {
      const mayPass = error instanceof ApiError && [409, ...TEMPORARY].includes(error.status);
      if (!mayPass || signal?.aborted || tries === RETRIES) throw error;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

const discard = (upload: Upload) =>
  patiently(() => request('DELETE', `${upload.route}/partial`, paramsOf(upload)));

/** Once a second is enough to read, and drawing takes time from sending. */
function meter(upload: Upload, offset: number) {
  const begun = now();
  let shown = begun;
  report(upload, { sent: offset, speed: undefined });
  return (bytes: number) => {
    const sent = Math.min(offset + bytes, upload.file.size);
    if (now() < shown + 1 && sent < upload.file.size) return;
    shown = now();
    report(upload, { sent, speed: bytes / (shown - begun) });
  };
}

async function sendRest(upload: Upload, signal: AbortSignal, { checkpoint }: PartialUpload) {
  const { route, file, content, filename, checksum } = upload;
  const offset = checkpoint ?? 0;
  const params = { content, ...checksumParams(checksum) };
  const form = new FormData();
  const onProgress = meter(upload, offset);
  // Chromium sends a whole file with half the work of a slice.
  form.set('filename', offset > 0 ? file.slice(offset) : file, filename);
  await sendForm(
    `${route}/partial-rest`,
    { ...params, key: keyOf(file), offset, size: file.size },
    form,
    signal,
    onProgress,
  );
}

/** Browsers miss an answer that comes while they send. An empty piece brings out a lack of space. */
async function askAgain(upload: Upload) {
  const state = await askOffset(upload);
  await send(
    `${upload.route}/partial`,
    { ...paramsOf(upload), offset: state.offset, size: upload.file.size },
    { method: 'PUT' },
  );
  return state;
}

/** Each try is a task, which names only the storage. So they stay red while another file has failed. */
async function excuseFailedTries({ volid }: Upload) {
  const tasks = await request<TaskRow[]>('GET', '/cluster/tasks').catch(() => []);
  if ([...uploads.get().values()].some(({ error }) => error)) return;
  for (const task of tasks)
    if (task.type === 'imgupload' && outcomeOf(task) === 'failed' && volid.startsWith(`${task.id}:`))
      markSeen(task.upid);
}

async function transfer(upload: Upload, signal: AbortSignal, known?: PartialUpload) {
  const states = [known];
  if (upload.checksum) localStorage.setItem(checksumKey(upload.volid), upload.checksum);
  try {
    await patiently(async () => sendRest(upload, signal, states.pop() ?? (await askAgain(upload))), signal);
    announce(t('uploaded', { name: upload.filename }));
    void excuseFailedTries(upload);
  } catch (error) {
    if (!signal.aborted) throw error;
    await discard(upload);
  }
}

async function run(upload: Upload, work: (signal: AbortSignal) => Promise<unknown>) {
  const warnOnLeave = (event: Event) => event.preventDefault();
  const controller = new AbortController();
  addEventListener('beforeunload', warnOnLeave);
  report(upload, { error: undefined, controller });
  try {
    await work(controller.signal);
    localStorage.removeItem(checksumKey(upload.volid));
    report(upload, undefined);
  } catch (error) {
    report(upload, { error: error as Error });
  }
  removeEventListener('beforeunload', warnOnLeave);
  refresh((route) => /\/(content|uploads)$/.test(route));
}

/** Starts or resumes it. `known` is a fresh answer of askOffset(). */
export function startUpload(upload: Upload, known?: PartialUpload) {
  for (const [other, { error }] of uploads.get())
    if (error && other !== upload && other.volid === upload.volid && other.route === upload.route)
      report(other, undefined);
  void run(upload, (signal) => transfer(upload, signal, known));
}

export function cancelUpload(upload: Upload) {
  const { error, controller } = uploads.get().get(upload) ?? {};
  if (error) void run(upload, () => discard(upload));
  else controller?.abort();
}
