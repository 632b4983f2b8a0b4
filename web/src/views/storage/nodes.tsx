import { path, useApi } from '../../api';
import type { HealthFinding, StorageStatus } from '../../api/types';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { type Column, DataTable } from '../../parts/data-table';
import { Issues } from '../../parts/issues';
import { Space } from '../../parts/space';
import { Named, StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { stateOf, usageOf } from '../storages/model';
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
  cell: ({ luns }) =>
    luns?.map(({ wwid, n_active = 0, n_paths }) => (
      <div key={wwid}>
        <Named to={path`/san/${wwid}`} name={wwid} /> {!!n_paths && `${n_active}/${n_paths}`}
      </div>
    )),
};

export function Nodes({ site }: { site: Site }) {
  const { rows, working } = site.storage;
  const hasHealth = site.isWorking && site.type?.operations?.includes('health');
  const findings = useApi<HealthFinding[]>(hasHealth ? `${site.route}/health` : undefined).data ?? [];
  return (
    <>
      <Issues
        issues={findings
          .filter(({ severity }) => severity === 'warning' || severity === 'error')
          .map((finding) => ({
            key: finding.summary,
            state: finding.severity === 'error' ? 'failed' : 'warning',
            title: reasonText(finding.summary, finding.summary_msg),
            detail: reasonText(finding.action, finding.action_msg),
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
