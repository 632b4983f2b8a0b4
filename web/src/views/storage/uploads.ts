// Files are sent in pieces, so that an upload can resume. They go on while the user looks at other views.
import { finished, request } from '../../api';
import { ApiError, send } from '../../api/client';
import { refresh } from '../../api/queries';
import type { PartialUpload } from '../../api/types';
import { announce } from '../../parts/announce';
import { createStore } from '../../store';
import { t } from './texts';

export interface Upload {
  storage: string;
  route: string;
  file: File;
  content: string;
}

interface Progress {
  sent: number;
  error?: Error;
  isCancelled?: boolean;
}

export const uploads = createStore(new Map<Upload, Progress>());

function report(upload: Upload, change: Partial<Progress> | undefined) {
  const next = new Map(uploads.get());
  if (change) next.set(upload, { sent: 0, ...next.get(upload), ...change });
  else next.delete(upload);
  uploads.set(next);
}

/** The key lets the daemon recognize the same file, even after a reload of the page. */
const paramsOf = ({ file, content }: Upload) => ({
  content,
  filename: file.name,
  key: `${file.size}-${file.lastModified}`,
});

export const askOffset = (upload: Upload) =>
  request<PartialUpload>('GET', `${upload.route}/partial`, paramsOf(upload));

const discard = (upload: Upload) => request('DELETE', `${upload.route}/partial`, paramsOf(upload));

/** With the file's size, the daemon refuses what can't fit. A node of release 0.2.0 does not know that parameter. */
async function sendPiece(upload: Upload, offset: number, body: Blob) {
  const put = (more: { size?: number }) =>
    send<PartialUpload>(
      `${upload.route}/partial`,
      { ...paramsOf(upload), offset, ...more },
      { method: 'PUT', body },
    );
  try {
    return await put({ size: upload.file.size });
  } catch (error) {
    if (error instanceof ApiError && error.status === 400 && 'size' in error.fields) return put({});
    throw error;
  }
}

async function transfer(upload: Upload) {
  const { file } = upload;
  const route = `${upload.route}/partial`;
  let { offset, piece } = await askOffset(upload);
  do {
    report(upload, { sent: offset });
    const body = file.slice(offset, offset + piece, 'application/octet-stream');
    ({ offset, piece } = await sendPiece(upload, offset, body));
    if (uploads.get().get(upload)?.isCancelled) return discard(upload);
  } while (offset < file.size);
  report(upload, { sent: offset });
  await finished(request('POST', route, { ...paramsOf(upload), size: file.size }));
  announce(t('uploaded', { name: file.name }));
  refresh((stale) => stale === `${upload.route}/content`);
}

function run(upload: Upload, work: (upload: Upload) => Promise<unknown>) {
  const warnOnLeave = (event: Event) => event.preventDefault();
  addEventListener('beforeunload', warnOnLeave);
  report(upload, { error: undefined, isCancelled: false });
  void work(upload)
    .then(
      () => report(upload, undefined),
      (error: Error) => report(upload, { error }),
    )
    .finally(() => removeEventListener('beforeunload', warnOnLeave));
}

/** Starts or resumes it. */
export const startUpload = (upload: Upload) => run(upload, transfer);

export function cancelUpload(upload: Upload) {
  if (uploads.get().get(upload)?.error) run(upload, discard);
  else report(upload, { isCancelled: true });
}
