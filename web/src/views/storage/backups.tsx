import { useState } from 'react';
import { path, request } from '../../api';
import type { Volume } from '../../api/types';
import { Dialog } from '../../parts/dialog';
import { TextArea } from '../../pf';
import { shortName } from '../storages/names';
import type { Site } from './site';
import { t } from './texts';
import type { DialogProps } from './volume-dialogs';

export const protect = ({ route }: Site, { volid }: Volume, isProtected: boolean) =>
  request('PUT', route + path`/content/${volid}`, { protected: isProtected });

export function EditNotes({ site, volume, onClose }: DialogProps) {
  const [notes, setNotes] = useState(volume.notes ?? '');
  return (
    <Dialog
      title={t('notes')}
      verb={t('save')}
      onClose={onClose}
      obstacle={notes === (volume.notes ?? '') ? t('unchanged') : undefined}
      run={() => request('PUT', site.route + path`/content/${volume.volid}`, { notes })}
    >
      <p>{shortName(volume)}</p>
      <TextArea
        aria-label={t('notes')}
        rows={4}
        resizeOrientation="vertical"
        value={notes}
        onChange={(_, text) => setNotes(text)}
      />
    </Dialog>
  );
}
