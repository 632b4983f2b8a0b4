// Counting snapshots costs the daemon a call for each volume, so it is done apart from the list, by pages.
import { useInfiniteQuery } from '@tanstack/react-query';
import { useEffect, useMemo, useState } from 'react';
import { request, useApi } from '../../api';
import type { Volume } from '../../api/types';
import { word } from '../../i18n/words';
import type { Site } from './site';

const PAGE = 200;
/** Rows that only scroll past are not asked about. */
const REST_MS = 300;

export const useSnapshotCounts = ({ route, isWorking }: Site, start: number, isWanted: boolean) =>
  useApi<Volume[]>(
    `${route}/content`,
    { details: 'snapshots', start, limit: PAGE },
    { enabled: isWanted && isWorking },
  );

/** `position` is the volume's index in the daemon's list. */
export function SnapshotCount({ site, volid, position }: { site: Site; volid: string; position: number }) {
  const start = position - (position % PAGE);
  const [isResting, setResting] = useState(start === 0);
  useEffect(() => {
    const timer = setTimeout(() => setResting(true), REST_MS);
    return () => clearTimeout(timer);
  }, []);
  const page = useSnapshotCounts(site, start, isResting);
  const count = page.data?.find((volume) => volume.volid === volid)?.snapshots;
  return count === 0 ? <span className="dim">{word('none')}</span> : count;
}

/** The first page is short, so that it comes soon. The others are as long as the daemon allows. */
const limitAt = (start: number) => (start === 0 ? PAGE : 500);

export const useSnapshotPages = ({ route, isWorking }: Site, isWanted = true) =>
  useInfiniteQuery({
    queryKey: [`${route}/content`, 'with snapshots'],
    enabled: isWanted && isWorking,
    initialPageParam: 0,
    queryFn: ({ pageParam: start, signal }) =>
      request<Volume[]>(
        'GET',
        `${route}/content`,
        { details: 'guest,holders,snapshots', start, limit: limitAt(start) },
        signal,
      ),
    getNextPageParam: (page, _, start) => (page.length < limitAt(start) ? undefined : start + page.length),
  });

/** What is found shows at once. Until all is read, `searched` tells how many volumes were looked at. */
export function useVolumesWithSnapshots(site: Site) {
  const { data, error, hasNextPage, isFetching, fetchNextPage } = useSnapshotPages(site);
  // The rows in sight get their guests first.
  const { isFetched } = useApi(`${site.route}/uses`, {}, { enabled: false });
  useEffect(() => {
    if (isFetched && hasNextPage && !isFetching && !error) void fetchNextPage();
  }, [data, error, hasNextPage, isFetched, isFetching, fetchNextPage]);
  return useMemo(() => {
    const all = data?.pages.flat();
    const found = all?.filter((volume) => volume.snapshots);
    return {
      data: hasNextPage && !found?.length ? undefined : found,
      error,
      searched: hasNextPage ? all?.length : undefined,
    };
  }, [data, error, hasNextPage]);
}
