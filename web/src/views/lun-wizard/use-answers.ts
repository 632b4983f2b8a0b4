import { useEffect, useState } from 'react';
import type { Draft } from './model';

export interface Answers {
  draft: Draft;
  /** Of the step that is shown. */
  index: number;
}

/** The answers are kept in the browser's history, so that they survive a reload but not a new visit. */
export function useAnswers(initial: Draft) {
  const [answers, setAnswers] = useState(
    () => (history.state as { wizard?: Answers } | null)?.wizard ?? { draft: initial, index: 0 },
  );
  useEffect(() => {
    const { erase, ...draft } = answers.draft;
    // Consent to erasing a LUN has to be given again.
    history.replaceState({ wizard: { draft, index: erase ? 0 : answers.index } }, '');
  }, [answers]);
  return [answers, setAnswers] as const;
}
