// The page of one guest.
import { Link } from 'wouter';
import { path, useObstacle } from '../../api';
import { list } from '../../i18n/format';
import { word } from '../../i18n/words';
import { ActionMenu } from '../../parts/actions';
import { Empty, Loaded, QueryError } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { formAction, ItemList, m } from '../../parts/manage';
import { usePathParam, useQueryParam } from '../../parts/query';
import { Named } from '../../parts/state';
import { PageSection } from '../../pf';
import { Backups } from '../backup/backups';
import { backupForm } from '../backup/guests';
import { useStorageNames } from '../backup/queries';
import { t as backupText } from '../backup/texts';
import { Findings } from '../cluster/findings';
import { figureColumns, isStarting, missingFigures, useIo } from '../top/figures';
import { topPage } from '../top/page';
import { t as topText } from '../top/texts';
import { DiskTable } from './disk-table';
import { Failover } from './failover';
import { GuestState } from './guest-state';
import { OWNERS, useGuestActions } from './guests';
import { findGuest } from './model';
import { aclPathOf, type Guest, labelOf, useGuests } from './queries';
import { GuestSnapshots, PveSnapshots } from './snapshots';
import { t } from './texts';

function LiveIo({ guest }: { guest: Guest }) {
  const { data, error } = useIo({ node: guest.node });
  const [missing] = missingFigures(data);
  const whyEmpty = missing
    ? `${missing.title}: ${missing.detail}`
    : topText(isStarting(data) ? 'measuring' : 'noDisks');
  return (
    <ItemList
      title={topPage.label()}
      help={guest.running && guest.owner !== 'libvirt' ? t('ioOfDevices') : undefined}
      query={{ data: data?.disks.filter((row) => row.guest === guest.id), error }}
      rowKey={({ disk }) => disk}
      columns={[{ title: topText('disk'), cell: ({ disk }) => <Named name={disk} /> }, ...figureColumns()]}
      empty={guest.running ? whyEmpty : t('notRunning')}
    />
  );
}

function GuestBackups({ guest }: { guest: Guest }) {
  const obstacle = useObstacle()({ privilege: 'VM.Backup', path: aclPathOf(guest) });
  const storages = useStorageNames('backup');
  const backUp = formAction(
    obstacle ?? (storages.length > 0 ? undefined : backupText('noStorage')),
    backupForm({ guest: guest.id, node: guest.node }, storages),
  );
  return <Backups guest={guest} buttons={guest.owner === 'libvirt' ? [backUp] : []} />;
}

export function GuestPage() {
  const id = usePathParam('id');
  const [node] = useQueryParam('node');
  const { guests, unasked, error } = useGuests();
  const actionsOf = useGuestActions();
  const guest = findGuest(guests ?? [], id, node);
  const parent = { label: m('guests'), to: '/guests' };

  if (!guest)
    return (
      <>
        <Head title={id} parent={parent} />
        <PageSection>
          <Loaded query={{ data: guests, error }}>
            {() => (
              <Empty title={t('notFound', { name: id })}>
                {unasked.length > 0 && t('missing', { node: list(unasked.map(({ node }) => node)) })}
              </Empty>
            )}
          </Loaded>
        </PageSection>
      </>
    );
  const isAway = !!guest.unasked || guest.status === 'restarting';
  return (
    <>
      <Head
        title={labelOf(guest)}
        parent={parent}
        actions={
          guest.owner !== 'pve' && (
            <ActionMenu label={word('actionsOf', { name: labelOf(guest) })} actions={actionsOf(guest)} />
          )
        }
      >
        <span className="inline">
          <GuestState guest={guest} />
          <Link href={path`/nodes/${guest.node}`}>{guest.node}</Link>
          <span>{OWNERS[guest.owner]}</span>
        </span>
      </Head>
      <PageSection>
        <QueryError error={error} />
        <Findings findings={guest.problems} />
        <DiskTable guest={guest} />
        {!isAway && (
          <>
            <LiveIo guest={guest} />
            <Failover guest={guest} />
            {guest.owner === 'pve' ? <PveSnapshots guest={guest} /> : <GuestSnapshots guest={guest} />}
          </>
        )}
        <GuestBackups guest={guest} />
      </PageSection>
    </>
  );
}
