// Thin disks on LVM: docs/howto/thin.md.
import { useQuery } from '@tanstack/react-query';
import { request } from '../../api';
import type { Volume } from '../../api/types';
import { size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { Dialog } from '../../parts/dialog';
import { Loaded } from '../../parts/feedback';
import { Bar } from '../../parts/space';
import { StateText } from '../../parts/state';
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

interface InflatePlan {
  needs: number;
  available: number;
  error?: string;
}

export function Inflate(props: DialogProps) {
  const { site, volume } = props;
  const task = volumeTask(props, t('inflate'), 'POST', 'inflate');
  const plan = useQuery({
    queryKey: ['inflate', volume.volid],
    queryFn: ({ signal }) =>
      request<InflatePlan>(
        'POST',
        `${site.route}/inflate`,
        { volume: volume.volid, 'dry-run': true },
        signal,
      ),
    gcTime: 0,
    retry: false,
  });
  const refusal = plan.data?.error && reasonText(plan.data.error);
  const obstacle = plan.isPending ? word('loading') : (plan.error?.message ?? refusal);
  return (
    <Dialog {...task} obstacle={task.obstacle ?? obstacle} command={command(site, 'inflate', volume.volid)}>
      <Loaded query={plan}>
        {({ needs, available }) => (
          <p>{t('inflateHelp', { needs: size(needs), available: size(available) })}</p>
        )}
      </Loaded>
      {refusal && <StateText state="warning">{refusal}</StateText>}
    </Dialog>
  );
}
