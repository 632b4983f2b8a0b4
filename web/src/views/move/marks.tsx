import { path, request, useApi } from '../../api';
import type { Schema, Volume } from '../../api/types';
import { Dialog } from '../../parts/dialog';
import { command, type Site } from '../storage/site';
import type { DialogProps } from '../storage/volume-dialogs';
import { shortName } from '../storages/names';
import { t } from './texts';

type Mark = Schema<'MoveMark'>;

function describe({ state, to, lost_copy: hasLostCopy }: Mark) {
  if (state !== 'moved') return t('unfinished');
  return t(hasLostCopy ? 'onlyCopy' : 'moved', { storage: to?.split(':')[0] });
}

/** Returns functions that describe the mark that a move has left on a volume, if any. */
export function useMoveMarks({ status, isWorking }: Site) {
  const { data } = useApi<Mark[]>(path`/nodes/${status.node}/moves`, {}, { enabled: isWorking });
  return {
    markOf: ({ volid, ctime = 0 }: Volume) => {
      const mark = data?.find(({ volume, identity = ctime }) => volume === volid && identity === ctime);
      return mark && describe(mark);
    },
    /** The daemon refuses to use such a volume, even if it has changed since the move. */
    whyOutdated: ({ volid }: Volume) => {
      const mark = data?.find(({ volume, state }) => volume === volid && state === 'moved');
      return mark && describe(mark);
    },
  };
}

export function UseAgain({ site, volume, onClose }: DialogProps) {
  return (
    <Dialog
      title={`${t('useAgain')}: ${shortName(volume)}`}
      verb={t('useAgain')}
      onClose={onClose}
      obstacle={site.obstacle('Datastore.Allocate')}
      run={() => request('DELETE', path`/nodes/${site.status.node}/moves`, { volume: volume.volid })}
      command={command(site, 'unmark', volume.volid)}
    >
      <p>{t('useAgainWarning')}</p>
    </Dialog>
  );
}
