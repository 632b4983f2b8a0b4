import { useApi, useCluster, useObstacle } from '../../api';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { DataTable, type Column } from '../../parts/data-table';
import { Loaded, QueryError } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { Issues } from '../../parts/issues';
import { Section } from '../../parts/section';
import { StateText } from '../../parts/state';
import { PageSection } from '../../pf';
import { OpenSeparations } from '../separate/entries';
import { Findings } from './findings';
import { Locks } from './locks';
import { Migrations } from './migrations';
import { tellQuorum, tellVotes } from './model';
import { NodeTable } from './node-table';
import { t } from './texts';
import type { Conflict } from './types';
import { useDoctor } from './use-doctor';

function Conflicts({ node }: { node: string }) {
  const columns: Column<Conflict>[] = [
    { title: t('file'), cell: ({ path }) => <code>{path}</code> },
    { title: t('setAside'), cell: ({ time }) => <time>{time}</time> },
  ];
  return (
    <Loaded query={useApi<Conflict[]>('/cluster/conflicts')}>
      {(rows) => (
        <DataTable
          label={t('conflicts')}
          columns={columns}
          rows={rows}
          rowKey={({ time, path }) => time + path}
          empty={<p className="dim">{t('noConflicts', { node })}</p>}
        />
      )}
    </Loaded>
  );
}

export function ClusterPage() {
  const cluster = useCluster();
  const doctor = useDoctor('/cluster/doctor');
  const obstacle = useObstacle()({ privilege: 'Sys.Audit', readOnly: true });
  const [state, quorum] = tellQuorum(cluster);
  const check = (
    <ActionButton
      variant="secondary"
      obstacle={obstacle}
      isLoading={doctor.isFetching || undefined}
      onClick={() => void doctor.refetch()}
    >
      {word('checkAgain')}
    </ActionButton>
  );
  return (
    <>
      <Head title={word('cluster')} actions={check}>
        {cluster.nodes.some(({ local }) => local) && <StateText state={state}>{quorum}</StateText>}
        <span>{tellVotes(cluster)}</span>
      </Head>
      <PageSection>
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
        <Section title={t('conflicts')}>
          <Conflicts node={cluster.local} />
        </Section>
      </PageSection>
    </>
  );
}
