import { useState } from 'react';
import { path, request, useApi } from '../../api';
import type { Schema, Volume } from '../../api/types';
import { Dialog } from '../../parts/dialog';
import { Loaded } from '../../parts/feedback';
import { TextArea } from '../../pf';
import { shortName } from '../storages/names';
import type { Site } from './site';
import { t } from './texts';
import type { DialogProps } from './volume-dialogs';

export const protect = ({ route }: Site, { volid }: Volume, isProtected: boolean) =>
  request('PUT', route + path`/content/${volid}`, { protected: isProtected });

/** The list has only the first line. A cached answer is not used, since saving it could undo a newer edit. */
function useNotes({ route }: Site, { volid }: Volume) {
  const { data, error, isFetchedAfterMount } = useApi<Schema<'VolumeDetails'>>(
    route + path`/content/${volid}`,
    {},
    { staleTime: 0, gcTime: 0 },
  );
  return { error, data: data && isFetchedAfterMount && !error ? (data.notes ?? '') : undefined };
}

export function Notes({ site, volume }: Omit<DialogProps, 'onClose'>) {
  return <Loaded query={useNotes(site, volume)}>{(notes) => <span className="lines">{notes}</span>}</Loaded>;
}

export function EditNotes({ site, volume, onClose }: DialogProps) {
  const stored = useNotes(site, volume);
  const [edited, setEdited] = useState<string>();
  const notes = edited ?? stored.data;
  return (
    <Dialog
      title={t('notes')}
      verb={t('save')}
      onClose={onClose}
      obstacle={notes === stored.data ? t('unchanged') : undefined}
      run={() => request('PUT', site.route + path`/content/${volume.volid}`, { notes })}
    >
      <p>{shortName(volume)}</p>
      <Loaded query={{ ...stored, data: notes }}>
        {(value) => (
          <TextArea
            autoFocus
            aria-label={t('notes')}
            rows={4}
            resizeOrientation="vertical"
            value={value}
            onChange={(_, text) => setEdited(text)}
          />
        )}
      </Loaded>
    </Dialog>
  );
}
