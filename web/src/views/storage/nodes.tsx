import { path, request, useApi, useChange } from '../../api';
import type { HealthFinding, StorageStatus } from '../../api/types';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { type Column, DataTable } from '../../parts/data-table';
import { ErrorNote } from '../../parts/feedback';
import { Issues } from '../../parts/issues';
import { Space } from '../../parts/space';
import { Named, StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { stateOf, usageOf } from '../storages/model';
import { Luns } from './luns';
import type { Site } from './site';
import { t } from './texts';

const columns = (): Column<StorageStatus>[] => [
  { title: word('node'), width: 15, cell: ({ node }) => <Named to={path`/nodes/${node}`} name={node} /> },
  { title: word('state'), cell: (row) => <StateText {...stateOf(row)}>{stateOf(row).label}</StateText> },
  {
    title: t('since'),
    width: 15,
    cell: (row) => {
      const { since } = stateOf(row);
      return since && <Ago time={since} />;
    },
  },
  {
    title: word('space'),
    width: 22,
    cell: (row) => {
      const usage = usageOf(row);
      return usage && <Space {...usage} />;
    },
  },
];

const lunColumn: Column<StorageStatus> = {
  title: 'LUN',
  cell: ({ luns, node_reason }) => !node_reason && <Luns luns={luns} />,
};

export function Nodes({ site }: { site: Site }) {
  const { rows, working } = site.storage;
  const hasHealth = site.isWorking && site.type?.operations?.includes('health');
  const findings = useApi<HealthFinding[]>(hasHealth ? `${site.route}/health` : undefined).data ?? [];
  const repair = useChange((code: string) => request('POST', `${site.route}/repair`, { code }));
  const isListedAbove = ({ code, action }: HealthFinding) =>
    site.storage.problems.some((problem) => problem.code === code && problem.action === action);
  return (
    <>
      <ErrorNote error={repair.error} />
      <Issues
        issues={findings
          .filter(({ severity }) => severity === 'warning' || severity === 'error')
          .filter((finding) => finding.repairable || !isListedAbove(finding))
          .map((finding) => ({
            key: finding.summary,
            state: finding.severity === 'error' ? 'failed' : 'warning',
            title: reasonText(finding.summary, finding.summary_msg),
            detail: reasonText(finding.action, finding.action_msg),
            button: !!finding.repairable && (
              <ActionButton
                variant="link"
                isInline
                obstacle={site.obstacle('Datastore.Allocate')}
                onClick={() => repair.mutate(finding.code)}
              >
                {t('repair')}
              </ActionButton>
            ),
          }))}
      />
      <div className="stack">
        <DataTable
          label={word('nodes')}
          rows={rows}
          rowKey={({ node }) => node}
          columns={rows.some(({ luns }) => luns) ? [...columns(), lunColumn] : columns()}
          rowClass={(row) => (working.includes(row) ? undefined : 'is-away')}
        />
        {rows.some(({ state }) => state === 'unresponsive') && <p className="dim">{t('keepsTrying')}</p>}
      </div>
    </>
  );
}
