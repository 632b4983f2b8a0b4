import { path, request, useApi, useObstacle } from '../../api';
import type { Schema } from '../../api/types';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import {
  bandwidthField,
  formAction,
  type FormSpec,
  inKibibytes,
  ItemList,
  m,
  oneOf,
} from '../../parts/manage';
import { Named, StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { chainFields } from './chain-fields';
import { POLLED, useBackups, useStorageNames } from './queries';
import { t } from './texts';

type ScheduledBackup = Schema<'BackupDuty'>;
/** A guest has one row for each of its jobs, or one row without a job. */
type Row = Pick<ScheduledBackup, 'guest' | 'uuid' | 'node'> & Partial<ScheduledBackup>;

const STATES = {
  current: 'ok',
  due: 'pending',
  overdue: 'warning',
  blocked: 'failed',
  unknown: 'off',
} as const;

function useRows() {
  const scheduled = useApi<ScheduledBackup[]>('/cluster/backup-info/guests', {}, POLLED);
  const others = useApi<Schema<'GuestWithoutJob'>[]>('/cluster/backup-info/not-backed-up', {}, POLLED);
  const { backups } = useBackups();
  const withoutJob = others.data?.map(({ name, uuid, node }): Row => ({
    guest: name,
    uuid,
    node,
    newest: backups?.find(({ volid, format }) => volid.includes(uuid) && format === 'libvirt')?.ctime,
  }));
  return {
    data: withoutJob && scheduled.data && [...scheduled.data, ...withoutJob],
    error: scheduled.error ?? others.error,
  };
}

const BackupState = ({ row: { state, reason } }: { row: Row }) =>
  state ? (
    <StateText state={STATES[state]} why={reasonText(reason)}>
      {state === 'unknown' ? word('unknown') : t(state)}
    </StateText>
  ) : (
    <StateText state="off">{t('noJob')}</StateText>
  );

export const backupForm = ({ guest, node, storage }: Omit<Row, 'uuid'>, storages: string[]): FormSpec => ({
  title: t('backUp'),
  intro: t('backUpHelp', { name: guest }),
  fields: [
    { name: 'storage', label: word('storage'), options: oneOf(storages), initial: storage, isRequired: true },
    ...chainFields(1),
    {
      name: 'exclude-disks',
      label: t('excludedDisks'),
      help: t('example', { text: 'vdb,vdc' }),
      isAdvanced: true,
    },
    bandwidthField(),
  ],
  derive: ({ bwlimit }) => ({ bwlimit: inKibibytes(bwlimit) }),
  command: ['guest', 'backup', guest],
  run: (params) => request('POST', path`/nodes/${node}/qemu/${guest}/backup`, params),
});

export function Guests() {
  const obstacle = useObstacle();
  const storages = useStorageNames('backup');
  const noStorage = storages.length > 0 ? undefined : t('noStorage');
  return (
    <ItemList<Row>
      title={m('guests')}
      query={useRows()}
      rowKey={({ guest, node, job = '' }) => `${guest} ${node} ${job}`}
      rowName={({ guest }) => guest}
      columns={[
        { title: m('guest'), cell: ({ guest }) => <Named name={guest} /> },
        { title: word('state'), width: 35, cell: (row) => <BackupState row={row} /> },
        { title: t('newest'), cell: ({ newest }) => newest && <Ago time={newest} /> },
        { title: t('job'), wideOnly: true, cell: ({ job }) => job },
        { title: word('node'), wideOnly: true, cell: ({ node }) => node },
      ]}
      actions={(row) => [formAction(obstacle({ node: row.node }) ?? noStorage, backupForm(row, storages))]}
    />
  );
}
