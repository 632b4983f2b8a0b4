import { path, request, useApi, useObstacle } from '../../api';
import type { Schema } from '../../api/types';
import { dateTime } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import {
  commentField,
  editAction,
  Enabled,
  type Field,
  formAction,
  ItemList,
  m,
  nameField,
  oneOf,
  removeAction,
  spaced,
} from '../../parts/manage';
import { Named, StateText } from '../../parts/state';
import { chainFields } from './chain-fields';
import { POLLED, useStorageNames } from './queries';
import { t } from './texts';

type Job = Schema<'BackupJob'>;

const fieldsOf = (storages: string[]): Field[] => [
  nameField('id'),
  { name: 'schedule', label: t('schedule'), initial: '02:00', help: t('scheduleHelp'), isRequired: true },
  { name: 'storage', label: word('storage'), options: oneOf(storages), isRequired: true },
  { name: 'all', label: t('allGuests'), kind: 'flag', initial: '1' },
  {
    name: 'vmid',
    label: m('guests'),
    help: m('withCommas'),
    isRequired: true,
    when: ({ all }) => all === '0',
  },
  { name: 'exclude', label: t('except'), help: m('withCommas'), when: ({ all }) => all === '1' },
  { name: 'prune-backups', label: t('retention'), help: t('retentionHelp') },
  ...chainFields(30),
  { name: 'enabled', label: m('enabled'), kind: 'flag', initial: '1' },
  {
    name: 'exclude-disks',
    label: t('excludedDisks'),
    help: t('example', { text: 'web:vdb' }),
    isAdvanced: true,
  },
  { name: 'overdue-after', label: t('overdueAfter'), kind: 'number', isAdvanced: true },
  { ...commentField(), isAdvanced: true },
];

function guestsOf({ all, vmid, exclude }: Job) {
  if (!all) return spaced(vmid);
  return exclude ? t('allExcept', { guests: spaced(exclude) }) : t('allGuests');
}

function JobState({ job: { state, error, problems } }: { job: Job }) {
  if (state !== 'failing' && state !== 'warning') return <Enabled is={state === 'ok'} error={error} />;
  const why = problems.map(({ summary, summary_msg }) => reasonText(summary, summary_msg)).join('; ');
  return (
    <StateText state={state === 'failing' ? 'failed' : 'warning'} why={why}>
      {t(state)}
    </StateText>
  );
}

export function Jobs() {
  const obstacle = useObstacle()({ privilege: 'Sys.Modify' });
  const storages = useStorageNames('backup');
  const fields = fieldsOf(storages);
  return (
    <ItemList
      title={t('jobs')}
      help={t('jobsHelp')}
      query={useApi<Job[]>('/cluster/backup', {}, POLLED)}
      rowKey={({ id }) => id}
      columns={[
        { title: word('name'), cell: ({ id, comment }) => <Named name={id} what={comment} /> },
        { title: word('state'), width: 30, cell: (job) => <JobState job={job} /> },
        { title: t('schedule'), cell: ({ schedule }) => schedule },
        { title: t('nextRun'), wideOnly: true, cell: (job) => job['next-run'] && dateTime(job['next-run']) },
        { title: word('storage'), cell: ({ storage }) => storage },
        { title: m('guests'), wideOnly: true, cell: guestsOf },
        {
          title: t('retention'),
          wideOnly: true,
          cell: (job) => spaced(job['prune-backups']) || t('ruleOfStorage'),
        },
      ]}
      buttons={[
        formAction(obstacle ?? (storages.length > 0 ? undefined : t('noStorage')), {
          title: t('addJob'),
          fields,
          command: ['backup-job', 'add'],
          run: (params) => request('POST', '/cluster/backup', params),
        }),
      ]}
      actions={(job) => [
        editAction(obstacle, job.id, {
          fields,
          current: { chain: 1, ...job }, // an invalid job does not tell its chain
          deletes: true,
          command: ['backup-job', 'set'],
          run: (params) => request('PUT', path`/cluster/backup/${job.id}`, params),
        }),
        removeAction(obstacle, job.id, {
          intro: t('backupsStay'),
          command: ['backup-job', 'remove', job.id],
          run: () => request('DELETE', path`/cluster/backup/${job.id}`),
        }),
      ]}
    />
  );
}
