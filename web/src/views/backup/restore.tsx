import { Link } from 'wouter';
import { path, request } from '../../api';
import { word } from '../../i18n/words';
import { type Field, type FormSpec, named, oneOf } from '../../parts/manage';
import { Fact } from '../../parts/section';
import { formatField, volumePage } from '../guests/disks';
import { guestAddress } from '../guests/queries';
import { tellExcluded } from './backup-state';
import { type Backup, backupLabel } from './queries';
import { t } from './texts';

/** The result of the task. It has a name if a guest was defined. */
interface Restored {
  name?: string;
  /** What the node lacks to start the guest. The task also logs it as a warning. */
  lacks?: string;
  disks: { slot: string; volid: string }[];
}

function tellOutcome(name?: string, lacks?: string) {
  if (!name) return t('disksRestored');
  return t(lacks ? 'guestCannotStart' : 'guestRestored', { name });
}

const Result = ({ name, lacks, disks, node }: Restored & { node: string }) => (
  <>
    <p>{tellOutcome(name, lacks)}</p>
    <dl className="facts">
      {name && (
        <Fact term={word('name')}>
          <Link href={guestAddress({ id: name, node })}>{name}</Link>
        </Fact>
      )}
      {disks.map(({ slot, volid }) => (
        <Fact key={slot} term={slot}>
          <Link href={volumePage(volid, node)}>{volid}</Link>
        </Fact>
      ))}
    </dl>
  </>
);

/** Only root may define a guest, so the others always get just the disks. */
export function restoreForm(backup: Backup, storages: string[], isRoot: boolean): FormSpec {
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
    title: `${t('restore')}: ${backupLabel(backup)}`,
    verb: t('restore'),
    intro: [tellExcluded(backup), t(isRoot ? 'restoreHelp' : 'restoreDisksHelp')].join(' ').trim(),
    fields: [
      { name: 'node', label: word('node'), options: named(backup.nodes), isLocal: true },
      { name: 'storage', label: word('storage'), options: oneOf(storages), isRequired: true },
      formatField(),
      ...(isRoot ? rootFields : []),
    ],
    warns: true,
    run({ 'dry-run': isDryRun, ...given }, { node = '' }) {
      const params = { ...given, ...(!isRoot && { 'disks-only': '1' }), volume: backup.volid };
      return isDryRun
        ? request('GET', path`/nodes/${node}/guests/restore`, params)
        : request('POST', path`/nodes/${node}/guests/restore`, params);
    },
    tell: (result: Restored, { node = '' }) => <Result {...result} node={node} />,
  };
}
