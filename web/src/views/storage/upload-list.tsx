// The uploads of this tab, and the unfinished ones that take space on the storage.
import { useEffect, useState } from 'react';
import { path, request, useApi, useUser } from '../../api';
import { markSeen } from '../../api/seen-tasks';
import type { UnfinishedUpload } from '../../api/types';
import { duration, percent, size, sizeOf } from '../../i18n/format';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { Dialog } from '../../parts/dialog';
import { Bar } from '../../parts/space';
import { StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { Button } from '../../pf';
import { useStore } from '../../store';
import { taskWord } from '../tasks/names';
import { useUnseenFailures } from '../tasks/queries';
import type { Site } from './site';
import { t } from './texts';
import { UploadDialog } from './upload-dialog';
import { cancelUpload, type Progress, startUpload, type Upload, uploads } from './uploads';

function tellProgress(total: number, { sent, speed }: Progress): string {
  if (sent === total) return t('finishing');
  if (!speed) return sizeOf(sent, total);
  return [
    sizeOf(sent, total),
    `${size(speed)}/s`,
    taskWord('left', { time: duration((total - sent) / speed) }),
  ].join(', ');
}

function Own({ upload, progress }: { upload: Upload; progress: Progress }) {
  const { sent, error } = progress;
  const part = sent / (upload.file.size || 1);
  const failure = useUnseenFailures().find(({ type }) => type === 'imgupload');
  useEffect(() => markSeen(error && failure?.upid), [error, failure]);
  const reason = error && (Object.values(error.fields ?? {})[0] ?? error.message);
  return (
    <li className="issue">
      <StateText
        state={error ? 'failed' : 'running'}
        why={
          error ? (
            <span role="alert">{t('stoppedAt', { percent: percent(part), reason })}</span>
          ) : (
            tellProgress(upload.file.size, progress)
          )
        }
      >
        <b>{upload.filename}</b>
      </StateText>
      <Bar part={part} />
      {error && (
        <Button variant="link" isInline onClick={() => startUpload(upload)}>
          {t('resume')}
        </Button>
      )}
      {(error || part < 1) && (
        <Button variant="link" isInline onClick={() => cancelUpload(upload)}>
          {word('cancel')}
        </Button>
      )}
    </li>
  );
}

function Unfinished({ site, upload }: { site: Site; upload: UnfinishedUpload }) {
  const { id, volid, user, offset, size: total, mtime } = upload;
  const [dialog, setDialog] = useState<'resume' | 'remove'>();
  const close = () => setDialog(undefined);
  const name = volid?.replace(/.*\//, '') ?? word('unknown');
  const isOwn = useUser() === user;
  return (
    <li className="issue">
      <StateText
        state="pending"
        why={
          <>
            {total ? sizeOf(offset, total) : size(offset)}, {user && `${user}, `}
            <Ago time={mtime} />
          </>
        }
      >
        <b>{t('unfinished', { name })}</b>
      </StateText>
      <Bar part={total ? offset / total : 0} />
      {isOwn && (
        <Button variant="link" isInline onClick={() => setDialog('resume')}>
          {t('resume')}…
        </Button>
      )}
      <ActionButton
        variant="link"
        isInline
        obstacle={site.obstacle('Datastore.Allocate')}
        onClick={() => setDialog('remove')}
      >
        {word('remove')}…
      </ActionButton>
      {dialog === 'resume' && <UploadDialog site={site} resumed={upload} onClose={close} />}
      {dialog === 'remove' && (
        <Dialog
          title={t('unfinished', { name })}
          verb={word('remove')}
          danger
          onClose={close}
          run={() => request('DELETE', site.route + path`/uploads/${id}`)}
        >
          <p>{t('destroys', { size: size(offset) })}</p>
        </Dialog>
      )}
    </li>
  );
}

export function UploadList({ site }: { site: Site }) {
  const own = [...useStore(uploads)].filter(([{ volid }]) => volid.startsWith(`${site.storage.id}:`));
  const { data = [] } = useApi<UnfinishedUpload[]>(
    `${site.route}/uploads`,
    {},
    { enabled: site.isWorking, refetchInterval: ({ state }) => (state.data?.length ? 5000 : 60_000) },
  );
  const others = data.filter(({ volid }) => own.every(([upload]) => upload.volid !== volid));
  if (own.length + others.length === 0) return null;
  return (
    <ul className="issues uploads" aria-label={t('upload')}>
      {own.map(([upload, progress], index) => (
        <Own key={index} upload={upload} progress={progress} />
      ))}
      {others.map((upload) => (
        <Unfinished key={upload.id} site={site} upload={upload} />
      ))}
    </ul>
  );
}
