import type { Cluster, ClusterNode } from '../../api';
import type { State } from '../../parts/state';
import { t } from './texts';
import type { Finding } from './types';

const votesOf = (nodes: ClusterNode[]) => nodes.reduce((sum, { votes = 0 }) => sum + votes, 0);

/** How many nodes may fail, whichever they are. A quorum device is not counted on: its state is unknown. */
function spareNodes({ nodes, expectedVotes = Infinity }: Cluster): number {
  const online = nodes.filter(({ online }) => online).sort((a, b) => (b.votes ?? 0) - (a.votes ?? 0));
  return online.filter((_, index) => votesOf(online.slice(index + 1)) > expectedVotes / 2).length;
}

export function tellVotes({ nodes, expectedVotes }: Cluster): string | undefined {
  if (expectedVotes === undefined) return undefined;
  const all = votesOf(nodes);
  const votes = t('votesOnline', { n: votesOf(nodes.filter(({ online }) => online)), all });
  return expectedVotes > all ? t('withDevice', { votes, n: expectedVotes - all }) : votes;
}

export function tellQuorum(cluster: Cluster): [State, string] {
  const { name, quorate, nodes } = cluster;
  const values = { n: nodes.filter(({ online }) => online).length, all: nodes.length };
  if (!name) return ['ok', t('alone')];
  if (!quorate) return ['failed', t('noQuorum', values)];
  const spare = spareNodes(cluster);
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
