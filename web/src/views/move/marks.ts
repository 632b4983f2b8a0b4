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
  return ({ volid }: Volume) => {
    const mark = data?.find(({ volume }) => volume === volid);
    return mark && t(mark.state === 'moved' ? 'moved' : 'unfinished', { storage: mark.to?.split(':')[0] });
  };
}
