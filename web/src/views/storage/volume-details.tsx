import { useState } from 'react';
import { useApi } from '../../api';
import type { Snapshot, Volume } from '../../api/types';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { QueryError } from '../../parts/feedback';
import { CopyButton } from '../../parts/same-as';
import { shortName } from '../storages/names';
import { Notes } from './backups';
import { Holders } from './holders';
import { useOnRemoval } from './removal';
import { isDiskContent, type Site, supports } from './site';
import { RemoveSnapshot, RollBack } from './snapshot-dialogs';
import { SnapshotTree } from './snapshot-tree';
import { t } from './texts';
import { THIN_FIGURES } from './thin';
import { tellUse, useUses, whySnapshotStays } from './uses';
import { guestsObstacle } from './volume-actions';
import { Clone } from './volume-dialogs';

interface Props {
  site: Site;
  volume: Volume;
}

function Snapshots({ site, volume }: Props) {
  const { data = [], error } = useApi<Snapshot[]>(`${site.route}/snapshot`, { volume: volume.volid });
  const [open, setOpen] = useState<{ Form: typeof RollBack; snapshot: Snapshot }>();
  const denied = site.obstacle('Datastore.Allocate');
  const uses = useUses(site);
  useOnRemoval(site, [volume], () => setOpen(undefined));
  const actions = [
    { label: t('rollBack'), Form: RollBack, obstacle: guestsObstacle(site, volume, uses, 'rollback') },
    {
      label: t('clone'),
      Form: Clone,
      obstacle: supports(site, volume, 'clone', 'snap')
        ? undefined
        : t('unsupported', { format: volume.format }),
    },
    { label: word('remove'), Form: RemoveSnapshot, obstacle: guestsObstacle(site, volume, uses, 'snapshot') },
  ];
  return (
    <>
      <QueryError error={error} />
      <SnapshotTree
        name={shortName(volume)}
        snapshots={data}
        tellsCurrent={!!volume.space}
        actions={(snapshot) =>
          actions.map(({ label, Form, obstacle }) => ({
            label,
            obstacle:
              denied ??
              obstacle ??
              (Form === Clone ? undefined : whySnapshotStays(volume, uses, snapshot.name)) ??
              (snapshot.deleting && Form !== RemoveSnapshot ? t('halfRemoved') : undefined),
            run: () => setOpen({ Form, snapshot }),
          }))
        }
      />
      {open && (
        <open.Form site={site} volume={volume} snapshot={open.snapshot} onClose={() => setOpen(undefined)} />
      )}
    </>
  );
}

export function VolumeDetails({ site, volume }: Props) {
  const path = useApi<{ path: string }>(
    `${site.route}/path`,
    { volume: volume.volid },
    { enabled: site.isWorking },
  ).data?.path;
  const facts = [
    [t('volumeId'), volume.volid],
    [
      t('path'),
      path && (
        <>
          {path} <CopyButton text={path} />
        </>
      ),
    ],
    [t('usedAs'), useUses(site).of(volume)?.map(tellUse).join(', ')],
    ...THIN_FIGURES.map(
      (figure) => [t(`thin-${figure}`), volume.space && size(volume.space[figure])] as const,
    ),
    [t('format'), volume.format],
    [t('cloneOf'), volume.parent],
    [
      t('notes'),
      site.isWorking && volume.notes !== undefined ? <Notes site={site} volume={volume} /> : volume.notes,
    ],
    [t('openOn'), site.isWorking && isDiskContent(volume.content) && <Holders site={site} volume={volume} />],
  ] as const;
  const hasSnapshots = supports(site, volume, 'snapshot') || supports(site, volume, 'copy', 'snap');
  return (
    <div className="stack">
      {site.isWorking && hasSnapshots && <Snapshots site={site} volume={volume} />}
      <dl className="facts">
        {facts.map(
          ([label, value]) =>
            value && (
              <div key={label}>
                <dt>{label}</dt>
                <dd>{value}</dd>
              </div>
            ),
        )}
      </dl>
    </div>
  );
}
