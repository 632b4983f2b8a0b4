// Gives a libvirt guest a volume that no guest has.
import { path, request, useApiEach } from '../../api';
import type { Volume, VolumeUse } from '../../api/types';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { openDialog } from '../../parts/dialog-host';
import { FormDialog, type FormSpec, m, named } from '../../parts/manage';
import { isTemplate } from '../storage/site';
import { type Guest, labelOf } from './queries';
import { t } from './texts';

export const disksRoute = ({ node, id }: Guest) => path`/nodes/${node}/qemu/${id}/disks`;

/** What the forms for a new disk and for an existing volume have in common. */
export const addition = (guest: Guest): Omit<FormSpec, 'title'> => ({
  command: ['guest', 'disk', 'add', guest.id],
  warns: true,
  run: (params) => request('POST', disksRoute(guest), params),
  tell: ({ disk, volid }: { disk: string; volid: string }) =>
    t('diskAdded', { name: labelOf(guest), disk, volume: volid }),
});

/** A storage counts only when both its volumes and their uses are known. */
function useUnusedVolumes(node: string, storages: string[]) {
  const routes = storages.map((storage) => path`/nodes/${node}/storage/${storage}`);
  const lists = useApiEach<Volume[]>(
    routes.map((route) => `${route}/content`),
    { content: 'images' },
  );
  const uses = useApiEach<VolumeUse[]>(routes.map((route) => `${route}/uses`));
  const volumes = lists.flatMap(({ data = [] }, index) => {
    const known = uses[index]?.data;
    const used = new Set(known?.filter(({ current }) => current).map(({ volid }) => volid));
    return known ? data.filter((volume) => !used.has(volume.volid) && !isTemplate(volume)) : [];
  });
  const answers = [...lists, ...uses];
  return {
    volumes,
    isPending: answers.some(({ isPending }) => isPending),
    error: answers.find(({ error }) => error)?.error,
  };
}

function Attach({ guest, storages, onClose }: { guest: Guest; storages: string[]; onClose: () => void }) {
  const { volumes, isPending, error } = useUnusedVolumes(guest.node, storages);
  const options = volumes.map(({ volid, size: bytes = 0 }) => ({
    value: volid,
    label: `${volid} (${size(bytes)})`,
  }));
  const whyNone = isPending ? word('loading') : t('noUnusedVolume');
  return (
    <FormDialog
      title={t('attachVolume')}
      intro={t('attachVolumeHelp', { name: labelOf(guest) })}
      fields={[
        {
          name: 'volume',
          label: word('volume'),
          options: [{ value: '', label: options.length > 0 ? m('choose') : whyNone }, ...options],
          help: error?.message,
          isRequired: true,
        },
        {
          name: 'replace',
          label: t('inPlaceOf'),
          help: t('inPlaceOfHelp'),
          options: [{ value: '', label: t('asFurtherDisk') }, ...named(guest.disks.map(({ key }) => key))],
          when: () => !guest.running,
        },
        { name: 'force', label: t('attachCopy'), kind: 'flag', isAdvanced: true },
      ]}
      derive={({ force }) => ({ force: force === '1' ? force : '' })}
      {...addition(guest)}
      onClose={onClose}
    />
  );
}

export const openAttachDialog = (guest: Guest, storages: string[]) =>
  openDialog((onClose) => <Attach guest={guest} storages={storages} onClose={onClose} />);
