import { path, useApi } from '../../api';
import type { Schema } from '../../api/types';
import { dateTime, list, size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import type { Action } from '../../parts/actions';
import { Loaded } from '../../parts/feedback';
import { showResult } from '../../parts/manage';
import { CopyButton } from '../../parts/same-as';
import { Fact } from '../../parts/section';
import { shellCommand } from '../../parts/shell-words';
import { StateText } from '../../parts/state';
import { t } from './chain-texts';
import { type Backup, backupLabel } from './queries';

function Disk({ disk }: { disk: Schema<'BackupDisk'> }) {
  const traits = (['compressed', 'encrypted'] as const).filter((trait) => disk[trait]);
  return (
    <section aria-label={disk.disk}>
      <h2>{disk.disk}</h2>
      <dl className="facts">
        <Fact term={word('size')}>{size(disk.size)}</Fact>
        <Fact term={t('method')}>{t(disk.method)}</Fact>
        <Fact term={t('reason')}>{reasonText(disk['reason-text'])}</Fact>
        <Fact term={t('storedAs')}>{list(traits.map((trait) => t(trait)))}</Fact>
        <Fact term={t('layers')}>
          <ol>
            {disk.layers.map((layer) => (
              <li key={layer.file} title={layer.file}>
                {dateTime(layer.time)}: {size(layer.size)}{' '}
                {!!layer.missing && <StateText state="failed">{t('missing')}</StateText>}
              </li>
            ))}
          </ol>
        </Fact>
      </dl>
    </section>
  );
}

function Details({ backup: { volid, storage, nodes } }: { backup: Backup }) {
  const route = path`/nodes/${nodes[0] ?? ''}/storage/${storage}/content/${volid}/layers`;
  return (
    <Loaded query={useApi<Schema<'BackupLayers'>>(route)}>
      {({ disks }) => disks.map((disk) => <Disk key={disk.disk} disk={disk} />)}
    </Loaded>
  );
}

/** The file arrives on the node, so only the command line can get it. */
function GetFile({ backup: { volid, nodes } }: { backup: Backup }) {
  const program = useApi<{ command?: string }>('/version').data?.command ?? 'pvesm';
  const command = shellCommand([program, 'guest', 'browse', volid, 'copy-out', '/etc/fstab', '/root']);
  return (
    <>
      <p>{t('getFileHelp', { node: nodes[0] })}</p>
      <div className="secret">
        <code>{command}</code>
        <CopyButton text={command} />
      </div>
    </>
  );
}

export const detailsAction = (backup: Backup): Action => ({
  label: `${t('details')}…`,
  run: () => showResult(backupLabel(backup), <Details backup={backup} />),
});

export const getFileAction = (backup: Backup): Action => ({
  label: `${t('getFile')}…`,
  run: () => showResult(`${t('getFile')}: ${backupLabel(backup)}`, <GetFile backup={backup} />),
});
