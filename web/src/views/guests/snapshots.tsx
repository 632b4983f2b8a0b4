import type { ReactNode } from 'react';
import { path, request, useApi, useObstacle } from '../../api';
import type { Schema, Snapshot } from '../../api/types';
import { dateTime } from '../../i18n/format';
import { word } from '../../i18n/words';
import { QueryError } from '../../parts/feedback';
import {
  ActionButtons,
  bandwidthField,
  formAction,
  type FormSpec,
  inKibibytes,
  ItemList,
  m,
  nameField,
} from '../../parts/manage';
import { Named } from '../../parts/state';
import { SnapshotTree } from '../storage/snapshot-tree';
import { t as storageText } from '../storage/texts';
import { aclPathOf, type Guest, labelOf } from './queries';
import { t } from './texts';

const snapshotsRoute = ({ node, id }: Guest) => path`/nodes/${node}/qemu/${id}/snapshot`;

export const snapshotNeed = (guest: Guest) => ({ privilege: 'VM.Snapshot', path: aclPathOf(guest) });

export const snapshotForm = (guest: Guest): FormSpec => ({
  title: storageText('snapshot'),
  intro: t(guest.running ? 'liveSnapshotHelp' : 'snapshotHelp', { name: labelOf(guest) }),
  fields: [nameField('snapname')],
  command: ['guest', 'snapshot', 'add', guest.id],
  run: (params) => request('POST', snapshotsRoute(guest), params),
});

const rollBackForm = (guest: Guest, { name, ctime }: Snapshot): FormSpec => ({
  title: storageText('rollBackTo', { name }),
  intro: t('rollBackHelp', { name: labelOf(guest), since: ctime ? dateTime(ctime) : name }),
  danger: true,
  command: ['guest', 'snapshot', 'rollback', guest.id, name],
  run: () => request('POST', snapshotsRoute(guest) + path`/${name}/rollback`),
});

const removeForm = (guest: Guest, { name }: Snapshot): FormSpec => ({
  title: storageText('removeSnapshot', { name }),
  intro: t('removeSnapshotHelp', { name: labelOf(guest) }),
  fields: guest.running ? [bandwidthField()] : [],
  derive: ({ bwlimit }) => ({ bwlimit: inKibibytes(bwlimit) }),
  danger: true,
  command: ['guest', 'snapshot', 'remove', guest.id, name],
  run: (params) => request('DELETE', snapshotsRoute(guest) + path`/${name}`, params),
});

/** `empty` stands in for a tree without snapshots. */
export function Snapshots({ guest, empty }: { guest: Guest; empty?: ReactNode }) {
  const { data = [], error, isSuccess } = useApi<Schema<'GuestSnapshot'>[]>(snapshotsRoute(guest));
  const denied = useObstacle()(snapshotNeed(guest));
  const flawOf = (snapshot: Snapshot) => {
    if (snapshot.deleting) return storageText('halfRemoved');
    return data.find(({ name }) => name === snapshot.name)?.complete ? undefined : t('notOnAllDisks');
  };
  const actions = (snapshot: Snapshot) => [
    {
      ...formAction(
        denied ?? (guest.running ? t('stopFirst') : flawOf(snapshot)),
        rollBackForm(guest, snapshot),
      ),
      label: storageText('rollBack'),
    },
    { ...formAction(denied, removeForm(guest, snapshot)), label: word('remove') },
  ];
  if (empty && isSuccess && data.length === 0) return empty;
  return (
    <>
      <QueryError error={error} />
      <SnapshotTree
        name={labelOf(guest)}
        snapshots={data}
        tellsCurrent={data.some(({ current }) => current)}
        actions={actions}
        note={flawOf}
      />
    </>
  );
}

/** Only Proxmox VE lists these in full. The guest's configuration tells their names and disks. */
export function PveSnapshots({ guest }: { guest: Guest }) {
  const disks = guest.needs.filter(({ snapshot }) => snapshot);
  const rows = [...new Set(disks.map(({ section = '' }) => section))].map((name) => ({
    name,
    keys: disks.filter(({ section }) => section === name).map(({ key }) => key),
  }));
  return (
    <ItemList
      title={storageText('snapshots')}
      query={{ data: rows, error: null }}
      rowKey={({ name }) => name}
      columns={[
        { title: word('name'), cell: ({ name }) => <Named name={name} /> },
        { title: t('disks'), cell: ({ keys }) => keys.join(', ') },
      ]}
    />
  );
}

/** The section of a guest's page. */
export function GuestSnapshots({ guest }: { guest: Guest }) {
  const take = formAction(useObstacle()(snapshotNeed(guest)), snapshotForm(guest));
  return (
    <section className="titled" aria-label={storageText('snapshots')}>
      <div className="list-head">
        <div>
          <h2>{storageText('snapshots')}</h2>
        </div>
        <ActionButtons of={[take]} isMinor />
      </div>
      <Snapshots guest={guest} empty={<p className="no-items">{m('noneYet')}</p>} />
    </section>
  );
}
