// The doctor repeats the live list of problems, and is asked less often. So its copies would outlast the problems.
import type { Finding } from './types';

const keyOf = ({ node, code, object }: Finding) => [node, code, object].join('/');

/** Remembers when each problem has left the live list. */
export class EndedProblems {
  private listed = new Set<string>();
  private readonly endedAt = new Map<string, number>();

  /** Takes the live list that has arrived at `time`. */
  note(problems: Finding[], time: number) {
    const keys = new Set(problems.map(keyOf));
    for (const key of this.listed) this.endedAt.set(key, time);
    for (const key of keys) this.endedAt.delete(key);
    this.listed = keys;
  }

  /** Leaves out the problems that have ended since the doctor's run began. */
  omitFrom(findings: Finding[], begun: number): Finding[] {
    return findings.filter((finding) => (this.endedAt.get(keyOf(finding)) ?? 0) < begun);
  }
}
