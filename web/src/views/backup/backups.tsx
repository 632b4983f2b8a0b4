import { path, request, useObstacle, useUser } from '../../api';
import { dateTime, size } from '../../i18n/format';
import { word } from '../../i18n/words';
import type { Action } from '../../parts/actions';
import { Issues } from '../../parts/issues';
import { formAction, ItemList, m, removeAction } from '../../parts/manage';
import { Named } from '../../parts/state';
import type { Guest } from '../guests/queries';
import { BackupState } from './backup-state';
import { t as chainText } from './chain-texts';
import { detailsAction, getFileAction } from './details';
import { moveAction } from './move';
import { type Backup, backupLabel, useBackups, useStorageNames } from './queries';
import { tellRemoval } from './removal';
import { restoreForm } from './restore';
import { t } from './texts';

/** Without `guest`, it lists the backups of all libvirt guests. Proxmox VE verifies and restores its own. */
export function Backups({ guest, buttons }: { guest?: Guest; buttons?: Action[] }) {
  const isOfPve = guest?.owner === 'pve';
  const obstacle = useObstacle();
  const isRoot = useUser() === 'root@pam';
  const targets = useStorageNames('images');
  const { backups, unlisted } = useBackups(guest);

  function actionsOf(backup: Backup) {
    const {
      volid,
      storage,
      nodes: [node = ''],
    } = backup;
    const why = obstacle({ privilege: 'Datastore.Allocate', path: `/storage/${storage}` });
    return [
      formAction(why, restoreForm(backup, targets, isRoot), t('restore')),
      getFileAction(backup),
      detailsAction(backup),
      formAction(
        why,
        {
          title: `${t('verify')}: ${backupLabel(backup)}`,
          verb: t('verify'),
          intro: t('verifyHelp'),
          run: () => request('POST', path`/nodes/${node}/storage/${storage}/content/${volid}/verify`),
          tell: () => t('intact'),
        },
        t('verify'),
      ),
      moveAction(why, backup),
      removeAction(why, backupLabel(backup), {
        intro: t('removeHelp'),
        run: () => request('DELETE', path`/nodes/${node}/storage/${storage}/content/${volid}`),
        tell: tellRemoval,
      }),
    ];
  }

  return (
    <>
      <ItemList
        title={t('backups')}
        query={{ data: backups, error: null }}
        rowKey={({ name, ctime, volid, nodes }) => `${name} ${ctime} ${volid} ${nodes[0]}`}
        rowName={backupLabel}
        columns={[
          { title: m('guest'), cell: ({ name, notes }) => <Named name={name} what={notes} /> },
          { title: t('time'), cell: ({ ctime }) => ctime && dateTime(ctime) },
          {
            title: word('state'),
            cell: (backup) => (isOfPve ? '–' : <BackupState backup={backup} />),
          },
          {
            title: word('storage'),
            wideOnly: true,
            cell: ({ storage, nodes }) => (
              <Named name={storage} what={nodes.length === 1 ? nodes[0] : undefined} />
            ),
          },
          {
            title: isOfPve ? word('size') : chainText('added'),
            wideOnly: true,
            cell: (backup) => size(backup.size ?? 0),
          },
        ]}
        actions={isOfPve ? undefined : actionsOf}
        buttons={buttons}
        isMinor
      />
      <Issues
        issues={unlisted.map(({ storage, nodes, error }) => ({
          key: `${storage} ${nodes[0]}`,
          state: 'warning',
          title: t('unlisted', { storage }),
          detail: error.message,
        }))}
      />
    </>
  );
}
