import { useState } from 'react';
import { useChange } from '../../api';
import type { Volume } from '../../api/types';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { Dialog } from '../../parts/dialog';
import { ErrorNote } from '../../parts/feedback';
import type { Follow } from '../../parts/outcome';
import { shortName } from '../storages/names';
import { protect } from './backups';
import { clonesFirst, useOnRemoval } from './removal';
import { removeVolume } from './remove-volume';
import { isDiskContent, type Site } from './site';
import { t } from './texts';
import { useUses, whyKept } from './uses';

interface Props {
  site: Site;
  volumes: Volume[];
  onClear: () => void;
}

const totalOf = (volumes: Volume[]) => size(volumes.reduce((sum, volume) => sum + (volume.size ?? 0), 0));

/** It stops at the first failure. Another try goes on with those that are left. */
function RemoveAll({ site, volumes, onClose }: Omit<Props, 'onClear'> & { onClose: () => void }) {
  const uses = useUses(site);
  const [kept] = useState(() => volumes.filter((volume) => whyKept(volume, uses)));
  const [left, setLeft] = useState(() => clonesFirst(volumes.filter((volume) => !kept.includes(volume))));
  const [isRunning, setRunning] = useState(false);
  const verb = t('removeMany', { n: left.length });
  useOnRemoval(site, isRunning ? [] : left, onClose);

  async function run(follow: Follow) {
    setRunning(true);
    for (const [index, volume] of left.entries()) {
      await follow(removeVolume(site, volume));
      setLeft(left.slice(index + 1));
    }
  }

  return (
    <Dialog
      title={`${verb}?`}
      verb={verb}
      danger
      run={(follow) => run(follow).finally(() => setRunning(false))}
      onClose={onClose}
      typeToConfirm={left.some(({ content }) => isDiskContent(content)) ? site.storage.id : undefined}
    >
      {!site.storage.isShared && <b>{t('onNode', { node: site.status.node })}</b>}
      <p>{t('destroys', { size: totalOf(left) })}</p>
      <ul className="preview" tabIndex={0} aria-label={verb}>
        {kept.map((volume) => (
          <li key={volume.volid} className="dim">
            {shortName(volume)}
            <small>{t('stays', { why: whyKept(volume, uses) ?? '' })}</small>
          </li>
        ))}
        {left.map((volume) => (
          <li key={volume.volid}>{shortName(volume)}</li>
        ))}
      </ul>
    </Dialog>
  );
}

/** What can be done with the selected rows. Those that the filter hides are not among `volumes`. */
export function Selection({ site, volumes, onClear }: Props) {
  const uses = useUses(site);
  const [isRemoving, setRemoving] = useState(false);
  const [first] = volumes;
  const areProtected = volumes.every((volume) => volume.protected);
  const protection = useChange(async () => {
    for (const volume of volumes) await protect(site, volume, !areProtected);
  });
  return (
    <>
      {first && (
        <div className="ways">
          <span role="status">{t('selected', { n: volumes.length, size: totalOf(volumes) })}</span>
          {first.content === 'backup' && (
            <ActionButton
              variant="link"
              obstacle={site.obstacle('Datastore.AllocateSpace')}
              onClick={() => protection.mutate()}
            >
              {t(areProtected ? 'unprotect' : 'protect')}
            </ActionButton>
          )}
          <ActionButton
            variant="link"
            isDanger
            onClick={() => setRemoving(true)}
            obstacle={
              site.obstacle('Datastore.Allocate') ??
              (volumes.every((volume) => whyKept(volume, uses)) ? whyKept(first, uses) : undefined)
            }
          >
            {word('remove')}…
          </ActionButton>
          <ErrorNote error={protection.error} />
        </div>
      )}
      {isRemoving && (
        <RemoveAll
          site={site}
          volumes={volumes}
          onClose={() => {
            setRemoving(false);
            onClear();
          }}
        />
      )}
    </>
  );
}
