import { path, request, useObstacle, useUser } from '../../api';
import { dateTime, size } from '../../i18n/format';
import { word } from '../../i18n/words';
import type { Action } from '../../parts/actions';
import { Issues } from '../../parts/issues';
import {
  type Field,
  formAction,
  type FormSpec,
  ItemList,
  m,
  named,
  oneOf,
  removeAction,
} from '../../parts/manage';
import { Named } from '../../parts/state';
import type { Guest } from '../guests/queries';
import { BackupState, tellExcluded } from './backup-state';
import { type Backup, useBackups, useStorageNames } from './queries';
import { t } from './texts';

const labelOf = ({ name, ctime = 0 }: Backup) => `${name}, ${dateTime(ctime)}`;

/** Only root may define a guest, so the others always get just the disks. */
function restoreForm(backup: Backup, storages: string[], isRoot: boolean): FormSpec {
  const { volid, nodes } = backup;
  const rootFields: Field[] = [
    { name: 'disks-only', label: t('disksOnly'), kind: 'flag' },
    {
      name: 'name',
      label: t('newName'),
      help: t('newNameHelp'),
      when: (values) => values['disks-only'] === '0',
    },
  ];
  return {
    title: t('restore'),
    intro: [tellExcluded(backup), t(isRoot ? 'restoreHelp' : 'restoreDisksHelp')].join(' ').trim(),
    fields: [
      { name: 'node', label: word('node'), options: named(nodes), isLocal: true },
      { name: 'storage', label: word('storage'), options: oneOf(storages), isRequired: true },
      ...(isRoot ? rootFields : []),
    ],
    run: (params, { node = '' }) =>
      request('POST', path`/nodes/${node}/guests/restore`, {
        ...params,
        ...(!isRoot && { 'disks-only': '1' }),
        volume: volid,
      }),
  };
}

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
      formAction(why, restoreForm(backup, targets, isRoot)),
      formAction(why, {
        title: t('verify'),
        intro: t('verifyHelp'),
        run: () => request('POST', path`/nodes/${node}/storage/${storage}/content/${volid}/verify`),
      }),
      removeAction(why, labelOf(backup), {
        intro: t('removeHelp'),
        run: () => request('DELETE', path`/nodes/${node}/storage/${storage}/content/${volid}`),
      }),
    ];
  }

  return (
    <>
      <ItemList
        title={t('backups')}
        query={{ data: backups, error: null }}
        rowKey={({ name, ctime, volid, nodes }) => `${name} ${ctime} ${volid} ${nodes[0]}`}
        rowName={labelOf}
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
          { title: word('size'), wideOnly: true, cell: (backup) => size(backup.size ?? 0) },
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
