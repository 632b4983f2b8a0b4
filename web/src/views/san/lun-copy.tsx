// The volumes on a LUN that is a copy of a storage's volume group, and their restore.
import { useState } from 'react';
import { navigate } from 'wouter/use-browser-location';
import { path, request, useApi, useObstacle, useUser } from '../../api';
import type { Schema } from '../../api/types';
import { dateTime, list, size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { type Column, DataTable } from '../../parts/data-table';
import { Dialog } from '../../parts/dialog';
import { Loaded } from '../../parts/feedback';
import { Checkboxes, SelectField, TextField } from '../../parts/field';
import { StateText } from '../../parts/state';
import { t } from './lun-copy-texts';
import { lunName } from './model';
import { lunPage } from './queries';
import type { Lun } from './types';

type Copy = Schema<'LunCopy'>;
type Volume = Schema<'CopiedVolume'>;

/** The name of the volume group of which the LUN is a copy. */
export const copiedGroup = (lun: Lun) =>
  lun.storages?.length ? undefined : lun.lookalike_of?.find(({ kind }) => kind === 'copy')?.vg;

interface RestoreProps {
  node: string;
  copy: Copy;
  volume: Volume;
  onClose: () => void;
}

function Restore({ node, copy, volume, onClose }: RestoreProps) {
  const [storage, setStorage] = useState(copy.storages[0] ?? '');
  const [snapname, setSnapname] = useState('');
  const [vmid, setVmid] = useState('');
  const targets = useApi<Schema<'StorageStatus'>[]>(path`/nodes/${node}/storage`, { content: 'images' });
  const luns = copy.luns.join(',');
  const given = Object.entries({ volume: volume.volume, storage, snapname, vmid }).filter(
    ([, value]) => value,
  );
  const title = t('restoreVolume', { volume: volume.volume });

  async function run() {
    const params = Object.fromEntries(given);
    const upid = await request<string>('POST', path`/nodes/${node}/lun-copies/${luns}/restore`, params);
    navigate(lunPage(copy.luns[0] ?? '') + path`?task=${upid}`);
  }

  return (
    <Dialog
      title={title}
      verb={title}
      run={run}
      onClose={onClose}
      command={[
        ...['pvesm', 'lun-copy', 'restore', luns, '--node', node],
        ...given.flatMap(([name, value]) => [`--${name}`, value]),
      ]}
    >
      <p>{t('restoreHelp')}</p>
      <SelectField
        name="storage"
        label={t('target')}
        value={storage}
        onChange={setStorage}
        options={(targets.data?.map((row) => row.storage) ?? [storage]).map((id) => ({
          value: id,
          label: id,
        }))}
      />
      {volume.snapshots.length > 0 && (
        <SelectField
          name="snapname"
          label={t('state')}
          value={snapname}
          onChange={setSnapname}
          options={[
            { value: '', label: t('current') },
            ...volume.snapshots.map((name) => ({ value: name, label: name })),
          ]}
        />
      )}
      <TextField
        name="vmid"
        label={t('vmid')}
        help={t('vmidHelp')}
        inputMode="numeric"
        value={vmid}
        onChange={setVmid}
      />
    </Dialog>
  );
}

function VolumeSize({ volume }: { volume: Volume }) {
  if (!volume.reason) return size(volume.size ?? 0);
  return (
    <StateText state="warning" why={reasonText(volume.reason)}>
      {t('refused')}
    </StateText>
  );
}

function Volumes({ node, copy }: { node: string; copy: Copy }) {
  const [chosen, setChosen] = useState<Volume>();
  const readOnly = useObstacle()({});
  const obstacle = useUser() === 'root@pam' ? readOnly : t('needsRoot');
  const columns: Column<Volume>[] = [
    { title: t('volume'), cell: ({ volume }) => volume, width: 40 },
    { title: t('size'), cell: (volume) => <VolumeSize volume={volume} /> },
    { title: t('snapshots'), cell: ({ snapshots }) => list(snapshots), wideOnly: true },
    {
      title: t('original'),
      cell: ({ exists }) => exists !== undefined && t(exists ? 'exists' : 'deleted'),
      wideOnly: true,
    },
  ];
  return (
    <>
      <p>{t('help', { storages: list(copy.storages), time: dateTime(copy.time) })}</p>
      <DataTable
        label={t('title')}
        rows={copy.volumes}
        columns={columns}
        rowKey={({ volume }) => volume}
        actions={(volume) => [{ label: t('restore'), obstacle, run: () => setChosen(volume) }]}
      />
      {chosen && <Restore node={node} copy={copy} volume={chosen} onClose={() => setChosen(undefined)} />}
    </>
  );
}

/** Two snapshots of one group look alike, so the user says which other LUNs belong to this one. */
export function LunCopy({ lun, all }: { lun: Lun; all: Lun[] }) {
  const [chosen, setChosen] = useState<string[]>([]);
  const [node = ''] = Object.entries(lun.nodes).flatMap(([name, view]) => (view.n_active > 0 ? [name] : []));
  const copies = useApi<Schema<'CopiedLun'>[]>(node ? path`/nodes/${node}/lun-copies` : undefined);
  const isPartial = copies.data?.some(({ wwid, complete }) => wwid === lun.wwid && complete === 0);
  const others = all.filter((other) => other !== lun && copiedGroup(other) === copiedGroup(lun));
  const luns = [lun.wwid, ...chosen].join(',');
  const query = useApi<Copy>(node ? path`/nodes/${node}/lun-copies/${luns}` : undefined);
  if (!node) return null;
  return (
    <section className="panel" aria-label={t('title')}>
      <h2>{t('title')}</h2>
      {isPartial && (
        <Checkboxes
          name="luns"
          label={t('otherLuns')}
          value={chosen}
          onChange={setChosen}
          options={others.map((other) => ({ value: other.wwid, label: lunName(other) }))}
        />
      )}
      <Loaded query={query}>{(copy) => <Volumes node={node} copy={copy} />}</Loaded>
    </section>
  );
}
