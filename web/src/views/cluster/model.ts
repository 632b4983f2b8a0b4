import type { Cluster } from '../../api';
import type { State } from '../../parts/state';
import { t } from './texts';
import type { Finding } from './types';

/** The API does not tell the votes, so the sentence names its assumption. */
export function tellQuorum({ name, quorate, nodes }: Cluster): [State, string] {
  const values = { n: nodes.filter(({ online }) => online).length, all: nodes.length };
  if (!name) return ['ok', t('alone')];
  if (!quorate) return ['failed', t('noQuorum', values)];
  const spare = values.n - (Math.floor(values.all / 2) + 1);
  const quorum = t('quorate', values);
  return [values.n < values.all ? 'warning' : 'ok', spare > 0 ? t('canLose', { quorum, n: spare }) : quorum];
}

export interface Problem {
  key: string;
  finding: Finding;
  nodes: string[];
}

/** Errors, then warnings. What several nodes report alike stands once. */
export function problemsOf(findings: Finding[]): Problem[] {
  const problems = new Map<string, Problem>();
  for (const severity of ['error', 'warning']) {
    for (const finding of findings.filter((finding) => finding.severity === severity)) {
      const key = [finding.code, finding.object, finding.summary].join('\n');
      const problem = problems.get(key) ?? { key, finding, nodes: [] };
      if (finding.node) problem.nodes.push(finding.node);
      problems.set(key, problem);
    }
  }
  return [...problems.values()];
}
