import { path, request, useApiEach } from '../../api';
import type { Volume } from '../../api/types';
import { dateTime, size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { Dialog } from '../../parts/dialog';
import { guestLabel, shortName } from '../storages/names';
import { useStorages } from '../storages/use-storages';
import { tellRemoval } from '../backup/removal';
import { Holders } from './holders';
import { command, isDiskContent, routeForChange, type Site } from './site';
import { t } from './texts';
import { UseCell, useUses, whyKept } from './uses';
import type { DialogProps } from './volume-dialogs';

/** The newest backup of a guest on the storages that answer. */
function LastBackup({ vmid }: { vmid: number }) {
  const sources = (useStorages().storages ?? [])
    .filter(({ content }) => content.includes('backup'))
    .flatMap(({ working, isShared }) => (isShared ? working.slice(0, 1) : working));
  const listings = useApiEach<Volume[]>(
    sources.map(({ node, storage }) => path`/nodes/${node}/storage/${storage}/content`),
    { content: 'backup', vmid },
  );
  const newest = Math.max(0, ...listings.flatMap(({ data = [] }) => data.map(({ ctime = 0 }) => ctime)));
  if (newest) return dateTime(newest);
  return listings.some(({ isPending }) => isPending) ? '…' : t('noBackup');
}

export const removeVolume = (site: Site, volume: Volume) =>
  request('DELETE', routeForChange(site, volume) + path`/content/${volume.volid}`, { 'if-unused': true });

export function RemoveVolume({ site, volume, onClose }: DialogProps) {
  const uses = useUses(site);
  const isDisk = isDiskContent(volume.content);
  const name = shortName(volume);
  const verb = word('removeNamed', { name });
  return (
    <Dialog
      title={`${verb}?`}
      verb={isDisk ? verb : word('remove')}
      danger
      typeToConfirm={isDisk ? name : undefined}
      onClose={onClose}
      obstacle={site.obstacle('Datastore.Allocate') ?? whyKept(volume, uses)}
      run={() => removeVolume(site, volume)}
      tell={tellRemoval}
      command={command(site, 'free', volume.volid)}
    >
      {!site.storage.isShared && <b>{t('onNode', { node: site.status.node })}</b>}
      <p>{t(isDisk ? 'removeWarning' : 'destroys', { size: size(volume.size ?? 0) })}</p>
      {isDisk && !!volume.vmid && (
        <dl className="facts">
          <dt>{t('guest')}</dt>
          <dd>{guestLabel(volume.guest ?? volume)}</dd>
          <dt>{t('usedAs')}</dt>
          <dd>
            <UseCell volume={volume} uses={uses} />
          </dd>
          <dt>{t('openOn')}</dt>
          <dd>
            <Holders site={site} volume={volume} />
          </dd>
          <dt>{t('lastBackup')}</dt>
          <dd>
            <LastBackup vmid={volume.vmid} />
          </dd>
        </dl>
      )}
    </Dialog>
  );
}
