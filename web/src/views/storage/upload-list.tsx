import { percent, sizeOf } from '../../i18n/format';
import { word } from '../../i18n/words';
import { errorText } from '../../parts/feedback';
import { Bar } from '../../parts/space';
import { StateText } from '../../parts/state';
import { Button } from '../../pf';
import { useStore } from '../../store';
import { t } from './texts';
import { cancelUpload, startUpload, uploads } from './uploads';

export function UploadList({ storage }: { storage: string }) {
  const entries = [...useStore(uploads)].filter(([upload]) => upload.storage === storage);
  if (entries.length === 0) return null;
  return (
    <ul className="issues uploads" aria-label={t('upload')}>
      {entries.map(([upload, { sent, error }], index) => {
        const part = sent / (upload.file.size || 1);
        const why = error ? (
          <span role="alert">{t('stoppedAt', { percent: percent(part), reason: errorText(error) })}</span>
        ) : (
          sizeOf(sent, upload.file.size)
        );
        return (
          <li key={index} className="issue">
            <StateText state={error ? 'failed' : 'running'} why={why}>
              <b>{upload.file.name}</b>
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
      })}
    </ul>
  );
}
