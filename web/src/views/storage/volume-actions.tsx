import { type ComponentType, useState } from 'react';
import { useChange } from '../../api';
import { urlOf } from '../../api/client';
import type { Volume } from '../../api/types';
import { word } from '../../i18n/words';
import type { Action } from '../../parts/actions';
import { formAction } from '../../parts/manage';
import { UseAgain, useMoveMarks } from '../move/marks';
import { Move } from '../move/move';
import { t as moveText } from '../move/texts';
import { EditNotes, protect } from './backups';
import { deactivateForm } from './activation';
import { useOnRemoval } from './removal';
import { RemoveVolume } from './remove-volume';
import { isDiskContent, type Site, supports } from './site';
import { TakeSnapshot } from './snapshot-dialogs';
import { t } from './texts';
import { Inflate, Reclaim } from './thin';
import { type Uses, whyBusy, whyKept, whyOpen, whyUnsure } from './uses';
import { Clone, type DialogProps, MakeTemplate, Rename, Resize } from './volume-dialogs';

const DISK_ACTIONS = [
  { feature: 'snapshot', Form: TakeSnapshot },
  { feature: 'resize', Form: Resize },
  { feature: 'clone', Form: Clone },
  { feature: 'template', Form: MakeTemplate },
  { feature: 'rename', Form: Rename },
] as const;

/** What the daemon would refuse because of a guest: docs/reference/guests.md. */
export function guestsObstacle({ type }: Site, volume: Volume, uses: Uses, feature: string) {
  if (feature === 'clone' || (feature === 'snapshot' && type?.type === 'lvm')) return undefined;
  // Nobody can write to a template, so the guest would not start again.
  if (feature === 'template') return whyKept(volume, uses);
  if (feature !== 'snapshot' && feature !== 'resize') return whyOpen(volume, uses);
  const growsLive = uses
    .of(volume)
    ?.some(
      ({ state, owner }) =>
        state === 'running' && (owner === 'libvirt' || (owner === 'qemu' && type?.type === 'lvm')),
    );
  if (feature === 'resize' && growsLive) return undefined;
  return volume.format === 'raw' && type?.naming !== 'file' ? undefined : whyBusy(volume, uses);
}

function unsupported(site: Site, volume: Volume, feature: string): string | undefined {
  if (supports(site, volume, feature)) return undefined;
  if (feature === 'snapshot' && supports(site, { ...volume, format: 'qcow2' }, feature))
    return t(site.storage.type === 'lvm' ? 'needsChains' : 'needsQcow2');
  return feature === 'clone' && supports(site, volume, 'template')
    ? t('needsTemplate')
    : t('unsupported', { format: volume.format });
}

function download({ route }: Site, { volid }: Volume) {
  const link = document.createElement('a');
  link.href = urlOf(`${route}/download`, { volume: volid });
  link.download = '';
  link.click();
}

/** A volume's menu, and the dialog that was opened from it. */
export function useVolumeActions(site: Site, uses: Uses, volumes?: Volume[]) {
  const [open, setOpen] = useState<{ Form: ComponentType<DialogProps>; volume: Volume }>();
  const denied = site.obstacle('Datastore.Allocate');
  const { markOf, whyOutdated } = useMoveMarks(site);
  useOnRemoval(site, open ? [open.volume] : [], () => setOpen(undefined));
  if (open && volumes?.every(({ volid }) => volid !== open.volume.volid)) setOpen(undefined);

  const protection = useChange((volume: Volume) => protect(site, volume, !volume.protected));
  const obstacle = site.obstacle('Datastore.AllocateSpace');
  const backupActions = (volume: Volume): Action[] => [
    { label: `${t('notes')}…`, obstacle, run: () => setOpen({ Form: EditNotes, volume }) },
    { label: t(volume.protected ? 'unprotect' : 'protect'), obstacle, run: () => protection.mutate(volume) },
  ];
  const actionsOf = (volume: Volume): Action[] => [
    ...(whyOutdated(volume)
      ? [
          {
            label: `${moveText('useAgain')}…`,
            obstacle: denied,
            run: () => setOpen({ Form: UseAgain, volume }),
          },
        ]
      : []),
    ...(volume.holders ?? []).flatMap(({ node }) =>
      node ? [formAction(denied ?? whyBusy(volume, uses), deactivateForm(volume.volid, node))] : [],
    ),
    ...(volume.content === 'backup' ? backupActions(volume) : []),
    ...(isDiskContent(volume.content) ? DISK_ACTIONS : []).map(({ feature, Form }) => ({
      label: `${t(feature)}…`,
      obstacle:
        denied ??
        (feature === 'rename' ? undefined : whyOutdated(volume)) ??
        unsupported(site, volume, feature) ??
        guestsObstacle(site, volume, uses, feature),
      run: () => setOpen({ Form, volume }),
    })),
    ...(volume.space
      ? [
          {
            label: `${t('reclaim')}…`,
            obstacle: denied ?? whyBusy(volume, uses),
            run: () => setOpen({ Form: Reclaim, volume }),
          },
          { label: `${t('inflate')}…`, obstacle: denied, run: () => setOpen({ Form: Inflate, volume }) },
        ]
      : []),
    {
      label: `${moveText('move')}…`,
      obstacle: denied ?? markOf(volume) ?? whyUnsure(volume, uses),
      run: () => setOpen({ Form: Move, volume }),
    },
    {
      label: t('download'),
      obstacle: site.obstacle('Datastore.Allocate', true) ?? whyOutdated(volume),
      run: () => download(site, volume),
    },
    {
      label: `${word('remove')}…`,
      isDanger: true,
      obstacle: denied ?? whyKept(volume, uses),
      run: () => setOpen({ Form: RemoveVolume, volume }),
    },
  ];
  return {
    actionsOf,
    markOf,
    failure: protection.error,
    dialog: open && <open.Form site={site} volume={open.volume} onClose={() => setOpen(undefined)} />,
  };
}
