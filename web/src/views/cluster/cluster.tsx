import { useParams } from 'wouter';
import { useApi, useCluster, useObstacle } from '../../api';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { DataTable, type Column } from '../../parts/data-table';
import { QueryError } from '../../parts/feedback';
import { Issues } from '../../parts/issues';
import { TabbedPage } from '../../parts/manage';
import { Section } from '../../parts/section';
import { StateText } from '../../parts/state';
import { OpenSeparations } from '../separate/entries';
import { Certificates } from './certificates';
import { Findings } from './findings';
import { Links } from './links';
import { Locks } from './locks';
import { Members } from './members';
import { Migrations } from './migrations';
import { tellQuorum, tellVotes } from './model';
import { NodeTable } from './node-table';
import { Options } from './options';
import { s } from './setup-texts';
import { t } from './texts';
import type { Conflict } from './types';
import { useDoctor } from './use-doctor';

function Conflicts({ node }: { node: string }) {
  const columns: Column<Conflict>[] = [
    { title: t('file'), cell: ({ path }) => <code>{path}</code> },
    { title: t('setAside'), cell: ({ time }) => <time>{time}</time> },
  ];
  const { data: rows = [] } = useApi<Conflict[]>('/cluster/conflicts');
  if (rows.length === 0) return null;
  return (
    <Section title={t('conflicts')}>
      <p className="dim">{t('conflictsHelp', { node })}</p>
      <DataTable
        label={t('conflicts')}
        columns={columns}
        rows={rows}
        rowKey={({ time, path }) => time + path}
      />
    </Section>
  );
}

function Overview() {
  const cluster = useCluster();
  const doctor = useDoctor('/cluster/doctor');
  const [state, quorum] = tellQuorum(cluster);
  return (
    <>
      {!cluster.quorate && (
        <Issues issues={[{ key: 'quorum', state, title: quorum, detail: t('noQuorumHelp') }]} />
      )}
      <OpenSeparations />
      <QueryError error={doctor.error} />
      <Findings findings={doctor.data?.filter(({ code }) => cluster.quorate || code !== 'NO_QUORUM')} />
      <Section title={word('nodes')}>
        <NodeTable findings={doctor.data} />
      </Section>
      <Section title={t('migrations')}>
        <Migrations />
      </Section>
      <Section title={t('locks')}>
        <Locks />
      </Section>
      <Conflicts node={cluster.local} />
    </>
  );
}

function CheckAgain() {
  const doctor = useDoctor('/cluster/doctor');
  const obstacle = useObstacle()({ readOnly: true });
  return (
    <ActionButton
      variant="secondary"
      obstacle={obstacle}
      isLoading={doctor.isFetching || undefined}
      onClick={() => void doctor.refetch()}
    >
      {word('checkAgain')}
    </ActionButton>
  );
}

export function ClusterPage() {
  const cluster = useCluster();
  const { tab = 'overview' } = useParams();
  const [state, quorum] = tellQuorum(cluster);
  return (
    <TabbedPage
      title={word('cluster')}
      address="/cluster"
      actions={tab === 'overview' && <CheckAgain />}
      tabs={[
        { name: 'overview', label: s('overview'), View: Overview },
        { name: 'members', label: s('members'), View: Members },
        { name: 'links', label: s('links'), View: Links },
        { name: 'certificates', label: s('certificates'), View: Certificates },
        { name: 'options', label: s('options'), View: Options },
      ]}
    >
      {cluster.nodes.some(({ local }) => local) && <StateText state={state}>{quorum}</StateText>}
      <span>{tellVotes(cluster)}</span>
    </TabbedPage>
  );
}
