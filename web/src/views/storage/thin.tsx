// Thin disks on LVM: docs/thin.md.
import type { Volume } from '../../api/types';
import { size } from '../../i18n/format';
import { Dialog } from '../../parts/dialog';
import { Bar } from '../../parts/space';
import { command } from './site';
import { t } from './texts';
import { type DialogProps, volumeTask } from './volume-dialogs';

export const THIN_FIGURES = ['promised', 'allocated', 'used'] as const;

export const ThinSpace = ({ space, total }: { space: NonNullable<Volume['space']>; total: number }) => (
  <div className="stack">
    <ul className="top-list">
      {THIN_FIGURES.map((figure) => (
        <li key={figure}>
          <span>{t(`thin-${figure}`)}</span>
          <Bar part={space[figure] / Math.max(space.promised, total)} />
          <span>{size(space[figure])}</span>
        </li>
      ))}
    </ul>
    <p className="dim">
      {space.promised > total ? t('overcommitted', { size: size(space.promised - total) }) : t('allFit')}
    </p>
  </div>
);

export function Reclaim(props: DialogProps) {
  const { allocated = 0, used = 0 } = props.volume.space ?? {};
  return (
    <Dialog
      {...volumeTask(props, t('reclaim'), 'POST', 'reclaim')}
      command={command(props.site, 'reclaim', props.volume.volid)}
    >
      <p>{t('reclaimHelp', { allocated: size(allocated), used: size(used) })}</p>
    </Dialog>
  );
}
