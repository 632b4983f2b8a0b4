import { path } from '../../api';
import { list } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { Issues, type Issue } from '../../parts/issues';
import { remedyOf } from '../problems/advice';
import { AdviceButton } from '../problems/advice-button';
import { problemsOf, type Problem } from './model';
import { t } from './texts';
import type { Finding } from './types';

function pageOf({ check, code, object }: Finding): string | undefined {
  if (!object) return undefined;
  if (code === 'NODE_OFFLINE') return path`/nodes/${object}`;
  if (code === 'LUN_REMOVAL') return path`/san/${object}`;
  return check === 'storage' || check === 'identity' ? path`/storage/${object}` : undefined;
}

function issueOf({ key, finding, nodes }: Problem): Issue {
  const { object, action, since } = finding;
  const summary = reasonText(finding.summary, finding.summary_msg);
  const to = pageOf(finding);
  return {
    key,
    state: finding.severity === 'error' ? 'failed' : 'warning',
    title: object && !summary.includes(object) ? `${object}: ${summary}` : summary,
    detail: list(nodes) + (action && !remedyOf(finding) ? `: ${reasonText(action, finding.action_msg)}` : ''),
    since,
    button: <AdviceButton reports={[finding]} />,
    action: to ? { label: t('open', { name: object }), to } : undefined,
  };
}

/** What the doctor has found, with its advice. */
export const Findings = ({ findings = [] }: { findings?: Finding[] }) => (
  <Issues issues={problemsOf(findings).map(issueOf)} />
);
