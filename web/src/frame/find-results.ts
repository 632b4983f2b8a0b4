import { path, useApi, useApiEach, useCluster } from '../api';
import type { LunList, Volume } from '../api/types';
import { word } from '../i18n/words';
import { matches } from '../parts/search';
import { guestLabel, shortName, storageAddress, volumeName } from '../views/storages/names';
import { useStorages } from '../views/storages/use-storages';

export interface Result {
  name: string;
  what: string;
  to: string;
}

const MAX_RESULTS = 12;
/** Of storages: each listing occupies a worker on its node. */
export const MAX_LISTINGS = 32;

/** Volumes and LUNs are loaded only once there is something to look for. */
export function useResults(query: string) {
  const { nodes } = useCluster();
  const { storages = [] } = useStorages();
  const isWanted = query.length >= 2;
  const luns = useApi<LunList>(isWanted ? '/cluster/luns' : undefined, { summary: true });
  const sources = (isWanted ? storages.slice(0, MAX_LISTINGS) : []).flatMap(({ working, isShared }) =>
    isShared ? working.slice(0, 1) : working,
  );
  const listings = useApiEach<Volume[]>(
    sources.map(({ node, storage }) => path`/nodes/${node}/storage/${storage}/content`),
    { details: 'guest,holders' },
  );

  const all = (): Result[] => [
    ...storages.map(({ id, description }) => ({ name: id, what: description, to: storageAddress(id) })),
    ...nodes.map(({ name }) => ({ name, what: word('node'), to: path`/nodes/${name}` })),
    ...(luns.data?.luns ?? []).map(({ wwid, name }) => ({
      name: name ?? wwid,
      what: `LUN ${wwid}`,
      to: path`/san/${wwid}`,
    })),
    ...sources.flatMap(({ node, storage, shared }, index) =>
      (listings[index]?.data ?? []).map((volume) => ({
        name: shortName(volume),
        what: [storage, !shared && node, guestLabel(volume.guest ?? volume)].filter(Boolean).join(', '),
        to: storageAddress(storage, shared ? undefined : node) + path`/volumes/${volumeName(volume)}`,
      })),
    ),
  ];
  return {
    results: query
      ? all()
          .filter(({ name, what }) => matches(query, name, what))
          .slice(0, MAX_RESULTS)
      : [],
    isLoading: listings.some((listing) => listing.isPending),
    isPartial: isWanted && storages.length > MAX_LISTINGS,
  };
}
