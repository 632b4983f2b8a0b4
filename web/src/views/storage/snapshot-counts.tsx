// Counting snapshots costs the daemon a call for each volume, so it is done apart from the list, by pages.
import { useQuery } from '@tanstack/react-query';
import { useEffect, useState } from 'react';
import { request, useApi } from '../../api';
import type { Volume } from '../../api/types';
import { word } from '../../i18n/words';
import type { Site } from './site';

const PAGE = 200;
/** Rows that only scroll past are not asked about. */
const REST_MS = 300;

/** `position` is the volume's index in the daemon's list. */
export function SnapshotCount({ site, volid, position }: { site: Site; volid: string; position: number }) {
  const start = position - (position % PAGE);
  const [isResting, setResting] = useState(start === 0);
  useEffect(() => {
    const timer = setTimeout(() => setResting(true), REST_MS);
    return () => clearTimeout(timer);
  }, []);
  const page = useApi<Volume[]>(
    `${site.route}/content`,
    { details: 'snapshots', start, limit: PAGE },
    { enabled: isResting && site.isWorking },
  );
  const count = page.data?.find((volume) => volume.volid === volid)?.snapshots;
  return count === 0 ? <span className="dim">{word('none')}</span> : count;
}

export const useVolumesWithSnapshots = ({ route, isWorking }: Site) =>
  useQuery({
    queryKey: [`${route}/content`, 'with snapshots'],
    enabled: isWorking,
    async queryFn({ signal }) {
      const found: Volume[] = [];
      for (let start = 0; ; start += PAGE) {
        const page = await request<Volume[]>(
          'GET',
          `${route}/content`,
          { details: 'guest,holders,snapshots', start, limit: PAGE },
          signal,
        );
        found.push(...page.filter((volume) => volume.snapshots));
        if (page.length < PAGE) return found;
      }
    },
  });
