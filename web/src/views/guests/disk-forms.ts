// Adding, enlarging and removing the disks of a libvirt guest.
import { path, request, useObstacle } from '../../api';
import type { Schema } from '../../api/types';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import type { Action } from '../../parts/actions';
import { type Field, formAction, type FormSpec, oneOf } from '../../parts/manage';
import { useStorages } from '../backup/queries';
import { sizeParam } from '../storage/size-param';
import { t as storageText } from '../storage/texts';
import { splitList } from '../storages/names';
import { addition, disksRoute, openAttachDialog } from './attach';
import { formatField, storageOf } from './disks';
import { aclPathOf, type Guest, labelOf } from './queries';
import { t } from './texts';

type Disk = Schema<'GuestDisk'>;

const sizeField = (label: string): Field => ({
  name: 'gibibytes',
  label,
  isRequired: true,
  isLocal: true,
  objection: (text) => (sizeParam(text) ? undefined : storageText('invalidSize')),
});

const addForm = (guest: Guest, storages: string[]): FormSpec => ({
  title: t('addDisk'),
  intro: t('addDiskHelp', { name: labelOf(guest) }),
  fields: [
    { name: 'storage', label: word('storage'), options: oneOf(storages), isRequired: true },
    sizeField(t('sizeInGib')),
    formatField(),
  ],
  derive: ({ gibibytes = '' }) => ({ size: sizeParam(gibibytes) ?? '' }),
  ...addition(guest),
});

// The forms send the volume that they show, because the name of a disk may pass to another volume while a dialog is open.
const resizeForm = (guest: Guest, disk: Disk): FormSpec => ({
  title: t('resizeDisk', { disk: disk.key }),
  intro: disk.size !== undefined && storageText('currentSize', { size: size(disk.size) }),
  fields: [sizeField(storageText('growBy'))],
  derive: ({ gibibytes = '' }) => ({ size: `+${sizeParam(gibibytes) ?? ''}` }),
  run: (params) => request('PUT', disksRoute(guest) + path`/${disk.volume ?? disk.key}`, params),
});

const detachForm = (guest: Guest, { key, volume, path: file }: Disk): FormSpec => ({
  title: t('detachDisk', { disk: key }),
  intro: t('detachHelp', { name: labelOf(guest), volume: volume ?? file }),
  danger: true,
  command: ['guest', 'disk', 'remove', guest.id, key],
  run: () => request('DELETE', disksRoute(guest) + path`/${volume ?? key}`),
});

const destroyForm = (guest: Guest, { key, volume }: Disk): FormSpec => ({
  title: t('destroyDisk', { disk: key }),
  intro: t('destroyHelp', { name: labelOf(guest), volume }),
  typeToConfirm: key,
  command: ['guest', 'disk', 'remove', guest.id, key, '--free'],
  run: () => request('DELETE', disksRoute(guest) + path`/${volume ?? key}`, { free: true }),
});

/** The buttons above the table of disks, and the menu of each disk. Only a libvirt guest has any. */
export function useDiskActions(guest: Guest): { buttons?: Action[]; actions?: (disk: Disk) => Action[] } {
  const obstacle = useObstacle();
  const storages = useStorages('images')
    .filter(({ nodes }) => !nodes || splitList(nodes).includes(guest.node))
    .map(({ storage }) => storage);
  if (guest.owner !== 'libvirt') return {};

  const denied = obstacle({ privilege: 'VM.Config.Disk', path: aclPathOf(guest), node: guest.node });
  const deniedOn = (storage: string) =>
    obstacle({ privilege: 'Datastore.AllocateSpace', path: `/storage/${storage}` });
  const usable = storages.filter((storage) => !deniedOn(storage));
  return {
    buttons: [
      {
        label: `${t('attachVolume')}…`,
        obstacle: denied,
        run: () => openAttachDialog(guest, usable),
      },
      formAction(denied ?? (usable.length > 0 ? undefined : t('noStorage')), addForm(guest, usable)),
    ],
    actions(disk) {
      const why = denied ?? (disk.volume ? deniedOn(storageOf(disk.volume)) : t('notAVolume'));
      return [
        formAction(why, resizeForm(guest, disk), storageText('resize')),
        formAction(denied, detachForm(guest, disk), t('detach')),
        formAction(why, destroyForm(guest, disk), t('destroy')),
      ];
    },
  };
}
