import { path, useApi, useApiEach, useCluster } from '../../api';
import type { Definition, Volume } from '../../api/types';
import { dateTime } from '../../i18n/format';
import { type Guest, labelOf } from '../guests/queries';

/** No event tells that a backup has become due. */
export const POLLED = { refetchInterval: 5000 };

export interface Backup extends Volume {
  name: string;
  storage: string;
  /** The online nodes that can read it. The first one has listed it. */
  nodes: string[];
}

export const backupLabel = ({ name, ctime = 0 }: Backup) => `${name}, ${dateTime(ctime)}`;

export function useStorages(content: string) {
  const { data = [] } = useApi<Definition[]>('/storage');
  return data.filter((one) => !one.disable && one.content?.split(',').includes(content));
}

export const useStorageNames = (content: string) => useStorages(content).map(({ storage }) => storage);

const NAME = /\/backup-(.*)-\d{8}T\d{6}Z-[\da-f-]{36}(?:-without-[\da-z-]+)?\.json$/;

/** The name of the guest that the backup belongs to, or undefined if the backup is not wanted. */
function nameOf({ volid, vmid }: Volume, guest?: Guest) {
  const name = NAME.exec(volid)?.[1];
  if (!guest) return name;
  if (guest.owner === 'pve') return name === undefined && vmid === guest.vmid ? labelOf(guest) : undefined;
  return guest.uuid && volid.includes(guest.uuid) ? name : undefined;
}

/** A shared storage is listed once, and a local one on each node. A slow storage delays only its own backups. */
export function useBackups(guest?: Guest) {
  const online = useCluster()
    .nodes.filter(({ online }) => online)
    .map(({ name }) => name);
  const places = useStorages('backup').flatMap(({ storage, shared, nodes: allowed }) => {
    const nodes = online.filter((node) => allowed?.split(',').includes(node) ?? true);
    return shared && nodes.length > 0
      ? [{ storage, nodes }]
      : nodes.map((node) => ({ storage, nodes: [node] }));
  });
  const answers = useApiEach<Volume[]>(
    places.map(({ storage, nodes: [node = ''] }) => path`/nodes/${node}/storage/${storage}/content`),
    { content: 'backup' },
  );
  const backups = places.flatMap((place, index) =>
    (answers[index]?.data ?? []).flatMap((volume): Backup[] => {
      const name = nameOf(volume, guest);
      return name === undefined ? [] : [{ ...volume, ...place, name }];
    }),
  );
  backups.sort((a, b) => (b.ctime ?? 0) - (a.ctime ?? 0));
  return {
    backups: backups.length === 0 && answers.some(({ isPending }) => isPending) ? undefined : backups,
    unlisted: places.flatMap((place, index) => {
      const error = answers[index]?.error;
      return error ? [{ ...place, error }] : [];
    }),
  };
}
