import { lazy, Suspense } from 'react';
import type { Problem } from '../../api/types';
import { remedyOf } from './advice';

const RemedyButton = lazy(async () => ({ default: (await import('./remedy')).RemedyButton }));

/** The button for the first of these reports whose advice the page can follow, if any. */
export function AdviceButton({ reports }: { reports: Problem[] }) {
  const problem = reports.find(remedyOf);
  const name = problem && remedyOf(problem);
  return <Suspense>{name && <RemedyButton name={name} problem={problem} />}</Suspense>;
}
