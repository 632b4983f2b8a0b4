import { path, useApi, useChange, useCluster, useObstacle, type ClusterNode } from '../../api';
import { useMay } from '../../api/obstacle';
import { dateTime, duration } from '../../i18n/format';
import { ActionButton } from '../../parts/actions';
import { Empty, Loaded, Loading, QueryError } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { usePathParam } from '../../parts/query';
import { Section } from '../../parts/section';
import { StateText } from '../../parts/state';
import { PageSection } from '../../pf';
import { Findings } from '../cluster/findings';
import { NodeStateText, useNodeState } from '../cluster/node-state';
import { t as clusterText } from '../cluster/texts';
import type { Workers } from '../cluster/types';
import { useDoctor } from '../cluster/use-doctor';
import { PortTable } from '../san/ports';
import { t as sanText } from '../san/texts';
import { OpenSeparations, SeparateButton } from '../separate/entries';
import { FenceButtons, Recovery } from './fencing';
import { NodeStorages } from './node-storages';
import { t } from './texts';

/** Shorter jobs come and go too quickly to be read. */
const LONG_JOB_SECONDS = 10;

function NodeWorkers({ node }: { node: string }) {
  return (
    <Loaded query={useApi<Workers>(path`/nodes/${node}/workers`, {}, { refetchInterval: 10_000 })}>
      {({ abandoned: n, max_abandoned: all, jobs }) => (
        <>
          {n === 0 ? (
            <p className="dim">{t('noneHang')}</p>
          ) : (
            <StateText state={n < all ? 'warning' : 'failed'} why={n < all && t('othersWork')}>
              {t('hang', { n, all })}
            </StateText>
          )}
          {jobs
            .filter(({ seconds }) => seconds >= LONG_JOB_SECONDS)
            .map(({ name, seconds }, index) => (
              <StateText key={index} state="running" why={<time>{duration(seconds)}</time>}>
                {name}
              </StateText>
            ))}
        </>
      )}
    </Loaded>
  );
}

function Node({ node }: { node: ClusterNode }) {
  const { name, online, since: offlineSince, ip } = node;
  const doctor = useDoctor(path`/nodes/${name}/doctor`, online);
  const obstacle = useObstacle()({
    privilege: 'Sys.Audit',
    path: `/nodes/${name}`,
    node: name,
    readOnly: true,
  });
  const state = useNodeState(node);
  const mayAudit = useMay('Sys.Audit', `/nodes/${name}`);
  const status = useApi<{ uptime: number }>(online ? path`/nodes/${name}/status` : undefined);
  const since = online ? status.data && status.dataUpdatedAt / 1000 - status.data.uptime : offlineSince;
  const check = useChange(() => doctor.refetch());
  return (
    <>
      <Head
        title={name}
        actions={
          <>
            {online && (
              <>
                <SeparateButton node={name} />
                <ActionButton
                  variant="secondary"
                  obstacle={obstacle}
                  isLoading={doctor.isFetching || undefined}
                  onClick={() => check.mutate()}
                >
                  {t('check')}
                </ActionButton>
              </>
            )}
            <FenceButtons node={node} />
          </>
        }
      >
        {ip && <span>{ip}</span>}
        <NodeStateText state={state}>
          {(state === 'online' || state === 'offline') && since && (
            <time>
              {' '}
              {t('since')} {dateTime(since)}
            </time>
          )}
        </NodeStateText>
      </Head>
      <PageSection>
        {online && (
          <>
            <QueryError error={doctor.error} />
            <Findings findings={doctor.data} />
          </>
        )}
        <OpenSeparations node={name} />
        <Recovery node={node} />
        <Section title={clusterText('storages')}>
          <NodeStorages node={name} />
        </Section>
        {online && mayAudit && (
          <Section title={sanText('ports')}>
            <PortTable node={name} />
          </Section>
        )}
        {online && mayAudit && (
          <Section title={t('workers')}>
            <NodeWorkers node={name} />
          </Section>
        )}
      </PageSection>
    </>
  );
}

export function NodePage() {
  const name = usePathParam('node');
  const { nodes } = useCluster();
  const node = nodes.find((node) => node.name === name);
  if (node) return <Node key={name} node={node} />;
  return (
    <>
      <Head title={name} />
      <PageSection>
        {nodes.length > 0 ? <Empty title={t('unknown', { node: name })} /> : <Loading />}
      </PageSection>
    </>
  );
}
