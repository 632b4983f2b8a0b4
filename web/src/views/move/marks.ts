import { path, useApi } from '../../api';
import type { Schema, Volume } from '../../api/types';
import type { Site } from '../storage/site';
import { t } from './texts';

/** Returns a function that describes the mark that a move has left on a volume, if any. */
export function useMoveMarks({ status, isWorking }: Site) {
  const { data } = useApi<Schema<'MoveMark'>[]>(
    path`/nodes/${status.node}/moves`,
    {},
    { enabled: isWorking },
  );
  return ({ volid, ctime = 0 }: Volume) => {
    const mark = data?.find(({ volume, identity = ctime }) => volume === volid && identity === ctime);
    return mark && t(mark.state === 'moved' ? 'moved' : 'unfinished', { storage: mark.to?.split(':')[0] });
  };
}
