// What a lost node holds on the shared storages, and taking it over.
import { useState } from 'react';
import { path, request, useApiEach, useCluster, useObstacle } from '../../api';
import type { Schema, Volume, VolumeUse } from '../../api/types';
import { list } from '../../i18n/format';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { type Column, DataTable } from '../../parts/data-table';
import { Dialog } from '../../parts/dialog';
import { SelectField } from '../../parts/field';
import { Section } from '../../parts/section';
import { Named, StateText } from '../../parts/state';
import { isDiskContent } from '../storage/site';
import { guestLabel, shortName, storageAddress, volumeName } from '../storages/names';
import { useStorages } from '../storages/use-storages';
import { t } from './texts';

type Holding = Volume & { storage: string; isHeld: boolean; takers: string[]; user?: string };

function useHoldings(node: string) {
  const { storages } = useStorages();
  const shared =
    storages?.filter(
      ({ isShared, isDisabled, content }) => isShared && !isDisabled && content.some(isDiskContent),
    ) ?? [];
  const working = shared.filter((storage) => storage.working.length > 0);
  const routes = working.map(({ id, working: [row] }) => path`/nodes/${row?.node ?? ''}/storage/${id}`);
  const listings = useApiEach<Volume[]>(
    routes.map((route) => `${route}/content`),
    { details: 'guest,holders' },
  );
  // Only these know the guests of libvirt.
  const uses = useApiEach<VolumeUse[]>(routes.map((route) => `${route}/uses`));
  const rows = working.flatMap(({ id, working: views }, index) => {
    const takers = views.map((row) => row.node).filter((other) => other !== node);
    const users = new Map(
      uses[index]?.data?.filter((use) => use.node === node).map((use) => [use.volid, use.guest]),
    );
    return (listings[index]?.data ?? []).flatMap((volume) => {
      const isHeld = !!volume.holders?.some((holder) => holder.node === node);
      const isNeeded = volume.guest?.node === node || users.has(volume.volid);
      return isHeld || (isDiskContent(volume.content) && isNeeded)
        ? { ...volume, isHeld, storage: id, takers, user: users.get(volume.volid) }
        : [];
    });
  });
  return {
    rows:
      rows.length === 0 && (!storages || [...listings, ...uses].some(({ isPending }) => isPending))
        ? undefined
        : rows,
    unread: shared
      .filter((storage) => listings[working.indexOf(storage)]?.isError ?? true)
      .map(({ id }) => id),
  };
}

/** `unfenced` is the holder, if the storage could not fence it. */
function TakeOver({
  holding,
  unfenced,
  onClose,
}: {
  holding: Holding;
  unfenced?: string;
  onClose: () => void;
}) {
  const { volid, storage, takers } = holding;
  const { local } = useCluster();
  const [node, setNode] = useState(takers.includes(local) ? local : (takers[0] ?? ''));
  return (
    <Dialog
      title={`${t('takeOver')}: ${shortName(holding)}`}
      verb={t('takeOver')}
      typeToConfirm={unfenced}
      onClose={onClose}
      run={() =>
        request('POST', path`/nodes/${node}/storage/${storage}/activate`, { volume: volid, force: true })
      }
      command={['pvesm', 'activate', volid, '--force', '--node', node]}
    >
      {unfenced && <p>{t('mustBeOff', { node: unfenced })}</p>}
      <SelectField
        name="node"
        label={word('node')}
        help={t('takeOverHelp')}
        value={node}
        onChange={setNode}
        options={takers.map((value) => ({ value, label: value }))}
      />
    </Dialog>
  );
}

export function Holdings({ node, proofs }: { node: string; proofs: Schema<'FencedStorage'>[] }) {
  const { rows, unread } = useHoldings(node);
  const obstacleOf = useObstacle();
  const [taking, setTaking] = useState<Holding>();
  const proofOf = ({ storage }: Holding) => proofs.find((proof) => proof.storage === storage);
  const columns: Column<Holding>[] = [
    {
      title: word('volume'),
      cell: (row) => (
        <Named
          to={storageAddress(row.storage) + path`/volumes/${volumeName(row)}`}
          name={shortName(row)}
          what={row.storage}
        />
      ),
    },
    { title: t('guest'), cell: (row) => (row.guest ? guestLabel(row.guest) : (row.user ?? guestLabel(row))) },
    {
      title: t('heldBy'),
      cell: ({ holders }) =>
        holders?.map((holder) => holder.node).join(', ') ?? <span className="dim">{t('notRecorded')}</span>,
    },
    {
      title: t('nextStep'),
      cell: (row) =>
        row.isHeld && (
          <ActionButton
            variant="link"
            isInline
            aria-label={`${t('takeOver')}: ${shortName(row)}`}
            onClick={() => setTaking(row)}
            obstacle={
              obstacleOf({ privilege: 'Datastore.Allocate', path: `/storage/${row.storage}` }) ??
              (proofOf(row) ? undefined : t('fenceFirst', { node }))
            }
          >
            {t('takeOver')}…
          </ActionButton>
        ),
    },
  ];
  return (
    <Section title={t('holds', { node })}>
      {unread.length > 0 && <StateText state="warning">{t('unread', { storages: list(unread) })}</StateText>}
      <DataTable
        label={t('holds', { node })}
        rows={rows}
        rowKey={({ volid }) => volid}
        columns={columns}
        empty={<p className="dim">{t('holdsNothing')}</p>}
      />
      {taking && (
        <TakeOver
          holding={taking}
          unfenced={proofOf(taking)?.fenced ? undefined : node}
          onClose={() => setTaking(undefined)}
        />
      )}
    </Section>
  );
}
