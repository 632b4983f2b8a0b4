import { useApi, useObstacle } from '../../api';
import type { Schema } from '../../api/types';
import { reasonText } from '../../i18n/reasons';
import { QueryError } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { type Issue, Issues } from '../../parts/issues';
import { ActionButtons, formAction } from '../../parts/manage';
import { StateText } from '../../parts/state';
import { PageSection } from '../../pf';
import { armForm, disarmForm, fencingForm } from './forms';
import { lead } from './model';
import { Nodes } from './nodes';
import { haPage } from './page';
import { Groups, Rules } from './placement';
import { CONSOLE, type Status, useOutlook, useStatus } from './queries';
import { Resources } from './resources';
import { hazards, t } from './texts';

/** With these, there is nothing to set up here. */
const UNAVAILABLE = ['HA_NO_CLUSTER', 'HA_ON_PROXMOX'];

function Switches({ rows, mode }: { rows: Status[]; mode?: string }) {
  const obstacle = useObstacle();
  const isInUse = rows.some(({ type }) => type === 'service');
  const isDisarmed = rows.some((row) => row['armed-state'] === 'disarmed');
  const fencing = formAction(
    obstacle({ privilege: 'Sys.Modify' }),
    fencingForm(mode === 'manual' ? 'ha' : 'manual'),
  );
  const arming = formAction(obstacle(CONSOLE), isDisarmed ? armForm() : disarmForm());
  return (
    <ActionButtons
      of={[
        ...(mode === 'manual' || (mode && !isInUse) ? [fencing] : []),
        ...(isInUse || isDisarmed ? [arming] : []),
      ]}
      isMinor
    />
  );
}

export const issueOf = ({ code, object: name, summary, action }: Schema<'HaProblem'>): Issue => ({
  key: `${code} ${name}`,
  state: UNAVAILABLE.includes(code) ? 'off' : 'warning',
  title: hazards.has(code) ? hazards(code, { name }) : reasonText(summary),
  detail: !hazards.has(code) && reasonText(action),
  action: code === 'HA_NO_CLUSTER' ? { label: t('toCluster'), to: '/cluster/members' } : undefined,
});

export function HaPage() {
  const status = useStatus();
  const outlook = useOutlook();
  const { data: fencing } = useApi<Schema<'Fencing'>>('/cluster/fence');
  const problems = outlook.data?.problems ?? [];
  const unavailable = problems.find(({ code }) => UNAVAILABLE.includes(code));
  const rows = unavailable ? undefined : status.data;
  const error = status.error ?? outlook.error;
  const [state, sentence] = lead(rows ?? [], outlook.data);
  const issues = (unavailable ? [unavailable] : problems).map(issueOf);
  if (fencing?.error) issues.push({ key: 'fencing', state: 'failed', title: reasonText(fencing.error) });
  return (
    <>
      <Head title={haPage.label()} actions={rows && <Switches rows={rows} mode={fencing?.mode} />}>
        <span role="status">{rows && !error && <StateText state={state}>{sentence}</StateText>}</span>
      </Head>
      <PageSection>
        {!unavailable && <QueryError error={error} />}
        <Issues issues={issues} />
        {rows && (
          <>
            <Resources />
            <Nodes />
            <Rules />
            <Groups />
          </>
        )}
      </PageSection>
    </>
  );
}
