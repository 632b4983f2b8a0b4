import { path, useApi, useCluster, useObstacle } from '../../api';
import type { StorageStatus, StorageType, Volume } from '../../api/types';
import { stateOf, type Storage } from '../storages/model';
import { shortName, storageAddress } from '../storages/names';
import { useStorageTypes } from '../storages/schema';

/** A storage, and the node through which the page reaches it. */
export interface Site {
  storage: Storage;
  status: StorageStatus;
  type?: StorageType;
  /** The storage's path in the API. */
  route: string;
  /** The page's address. */
  address: string;
  isWorking: boolean;
  obstacle: (privilege: string, readOnly?: boolean) => string | undefined;
}

export function useSite(storage: Storage | undefined, node?: string): Site | undefined {
  const { local } = useCluster();
  const obstacleOf = useObstacle();
  const type = useStorageTypes().data?.find(({ type }) => type === storage?.type);
  if (!storage) return undefined;
  // Any working node will do for a shared storage. A local one must not switch to another node's volumes.
  const enabled = storage.rows.filter((row) => row.state !== 'disabled');
  const preferred = storage.isShared && storage.working.length > 0 ? storage.working : enabled;
  const status =
    node && node !== 'localhost'
      ? storage.rows.find((row) => row.node === node)
      : (preferred.find((row) => row.node === local) ?? preferred[0] ?? storage.rows[0]);
  if (!status) return undefined;

  const { state, label } = stateOf(status);
  const isWorking = state !== 'failed' && state !== 'off';
  return {
    storage,
    status,
    type,
    isWorking,
    route: path`/nodes/${status.node}/storage/${storage.id}`,
    address: storageAddress(storage.id, node),
    obstacle: (privilege, readOnly) =>
      obstacleOf({ privilege, readOnly, path: `/storage/${storage.id}`, node: status.node }) ??
      (isWorking ? undefined : `${storage.id}: ${label}`),
  };
}

/** The storage's path in the API for a change of the volume, which only the node that holds it may make. */
export function routeForChange({ storage, route }: Site, { holders = [] }: Volume) {
  const holder = storage.working.find(({ node }) => node === holders[0]?.node);
  if (!storage.isShared || holders.length !== 1 || !holder) return route;
  return path`/nodes/${holder.node}/storage/${storage.id}`;
}

/** A storage that does not answer is not asked, but its last list stays. */
export const useVolumes = ({ route, isWorking }: Site) =>
  useApi<Volume[]>(`${route}/content`, { details: 'guest,holders' }, { enabled: isWorking });

export const isDiskContent = (content: string) => content === 'images' || content === 'rootdir';

export const isTemplate = (volume: Volume) => /^base(vol)?-/.test(shortName(volume));

/** Whether the plugin offers a feature for a volume, or for its snapshots. */
export function supports(
  { type }: Site,
  volume: Volume,
  feature: string,
  of: 'current' | 'snap' = 'current',
): boolean {
  const features = type?.features?.find(
    ({ format, base }) => format === volume.format && !!base === isTemplate(volume),
  );
  return isDiskContent(volume.content) && !!features?.[of].includes(feature);
}

/** pvesm works on the node where it runs, which matters for a local storage. */
export const command = ({ storage, status }: Site, ...words: string[]) => [
  'pvesm',
  ...words,
  ...(storage.isShared || storage.rows.length === 1 ? [] : ['--node', status.node]),
];
