import { useState } from 'react';
import { ApiError, request, useApi } from '../../api';
import { useMay } from '../../api/obstacle';
import type { Definition } from '../../api/types';
import { word } from '../../i18n/words';
import { Dialog } from '../../parts/dialog';
import { SelectField, TextField } from '../../parts/field';
import { t as formText } from '../add/texts';
import { command, type Site } from './site';
import { sizeParam } from './size-param';
import { t } from './texts';
import { GuestField, SizeField } from './volume-dialogs';

/** Zeroing may take longer than a browser waits. The answer then names a task. */
async function allocate(site: Site, params: Record<string, string | undefined>) {
  const route = `${site.route}/content`;
  try {
    return await request('POST', route, { ...params, delay: 5 });
  } catch (error) {
    // A node of 0.6.0 does not know the parameter.
    if (error instanceof ApiError && 'delay' in error.fields) return request('POST', route, params);
    throw error;
  }
}

export function CreateVolume({ site, onClose }: { site: Site; onClose: () => void }) {
  const [typedVmid, setVmid] = useState('');
  // Without this privilege, the user would not see a disk with a new number.
  const route = site.obstacle('Datastore.Allocate') ? undefined : `${site.route}/nextid`;
  const free = useApi<number>(route, {}, { gcTime: 0 }).data?.toString();
  const vmid = typedVmid || (free ?? '');
  const [gibibytes, setGibibytes] = useState('');
  const definition = useApi<Definition[]>('/storage').data?.find(
    ({ storage }) => storage === site.storage.id,
  );
  // Whoever has allowed snapshots expects them of new disks.
  const [format, setFormat] = useState(
    definition?.['snapshot-as-volume-chain'] && !definition.format ? 'qcow2' : '',
  );
  const [filename, setFilename] = useState('');
  // On a storage of files, a subvol is a plain directory.
  const hasSize = format !== 'subvol' || site.type?.naming !== 'file';
  const size = hasSize ? sizeParam(gibibytes) : '0';
  const seesAll = useMay('Datastore.Allocate', `/storage/${site.storage.id}`);
  const seesGuest = useMay('VM.Config.Disk', `/vms/${vmid}`);
  const formats = site.type?.formats.map((value) => ({ value, label: value })) ?? [];
  return (
    <Dialog
      title={t('createVolume')}
      verb={t('createVolume')}
      onClose={onClose}
      obstacle={site.obstacle('Datastore.AllocateSpace') ?? (size ? undefined : t('invalidSize'))}
      run={() => allocate(site, { vmid, filename, size, format: format || undefined })}
      command={command(
        site,
        'alloc',
        site.storage.id,
        vmid,
        filename,
        size ?? 'SIZE',
        ...(format ? ['--format', format] : []),
      )}
    >
      <GuestField
        value={typedVmid}
        onChange={setVmid}
        warning={vmid && !seesAll && !seesGuest ? t('willBeHidden', { vmid }) : undefined}
        isRequired={!free}
        placeholder={free && t('freeId', { id: free })}
      />
      {hasSize && <SizeField label={`${word('size')} (GiB)`} value={gibibytes} onChange={setGibibytes} />}
      {formats.length > 1 && (
        <SelectField
          name="format"
          label={t('format')}
          value={format}
          onChange={setFormat}
          options={[{ value: '', label: formText('default') }, ...formats]}
        />
      )}
      <TextField
        name="filename"
        label={word('name')}
        value={filename}
        onChange={setFilename}
        placeholder={t('nextFreeName')}
      />
    </Dialog>
  );
}
