import { type ComponentType, useState } from 'react';
import { urlOf } from '../../api/client';
import type { Volume } from '../../api/types';
import { word } from '../../i18n/words';
import type { Action } from '../../parts/actions';
import { useMoveMarks } from '../move/marks';
import { Move } from '../move/move';
import { t as moveText } from '../move/texts';
import { useOnRemoval } from './removal';
import { RemoveVolume } from './remove-volume';
import { isDiskContent, type Site, supports } from './site';
import { TakeSnapshot } from './snapshot-dialogs';
import { t } from './texts';
import { Clone, type DialogProps, MakeTemplate, Rename, Resize } from './volume-dialogs';

const DISK_ACTIONS = [
  { feature: 'snapshot', Form: TakeSnapshot, mustBeClosed: false },
  { feature: 'resize', Form: Resize, mustBeClosed: false },
  { feature: 'clone', Form: Clone, mustBeClosed: false },
  { feature: 'template', Form: MakeTemplate, mustBeClosed: true },
  { feature: 'rename', Form: Rename, mustBeClosed: true },
] as const;

export const inUse = ({ holders }: Volume) => holders?.[0] && t('isOpen', { node: holders[0].node });

function unsupported(site: Site, volume: Volume, feature: string): string | undefined {
  if (supports(site, volume, feature)) return undefined;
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
export function useVolumeActions(site: Site, volumes?: Volume[]) {
  const [open, setOpen] = useState<{ Form: ComponentType<DialogProps>; volume: Volume }>();
  const denied = site.obstacle('Datastore.Allocate');
  const markOf = useMoveMarks(site);
  useOnRemoval(site, open?.volume.volid, () => setOpen(undefined));
  if (open && volumes?.every(({ volid }) => volid !== open.volume.volid)) setOpen(undefined);

  const actionsOf = (volume: Volume): Action[] => [
    ...(isDiskContent(volume.content) ? DISK_ACTIONS : []).map(({ feature, Form, mustBeClosed }) => ({
      label: `${t(feature)}…`,
      obstacle: denied ?? unsupported(site, volume, feature) ?? (mustBeClosed ? inUse(volume) : undefined),
      run: () => setOpen({ Form, volume }),
    })),
    {
      label: `${moveText('move')}…`,
      obstacle: denied ?? markOf(volume),
      run: () => setOpen({ Form: Move, volume }),
    },
    {
      label: t('download'),
      obstacle: site.obstacle('Datastore.Allocate', true),
      run: () => download(site, volume),
    },
    {
      label: `${word('remove')}…`,
      isDanger: true,
      obstacle: denied ?? (volume.protected ? t('isProtected') : inUse(volume)),
      run: () => setOpen({ Form: RemoveVolume, volume }),
    },
  ];
  return {
    actionsOf,
    markOf,
    dialog: open && <open.Form site={site} volume={open.volume} onClose={() => setOpen(undefined)} />,
  };
}
