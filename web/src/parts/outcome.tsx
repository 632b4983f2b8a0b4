// What a dialog's work has said: its warnings and its result.
import { type ReactNode, useState } from 'react';
import { finished } from '../api';
import { isUpid, readWarnings } from '../api/task';
import { reasonText } from '../i18n/reasons';
import { word } from '../i18n/words';
import { StateText } from './state';

/** Waits for an answer, and for its task if it names one. Returns the result. */
export type Follow = <Result = unknown>(answer: unknown) => Promise<Result>;

/** The member `warnings` of an answer. */
export function warningsOf(answer: unknown): string[] {
  const { warnings } = (answer ?? {}) as { warnings?: unknown };
  return Array.isArray(warnings) ? warnings.filter((text) => typeof text === 'string') : [];
}

/** `upid` is the task that runs now. `collect` returns a function that adds the warnings of all work to a set. */
export function useFollower() {
  const [upid, setUpid] = useState<string>();
  const collect =
    (warnings: Set<string>): Follow =>
    async <Result,>(pending: unknown) => {
      const answer: unknown = await pending;
      if (!isUpid(answer)) {
        for (const text of warningsOf(answer)) warnings.add(text);
        return answer as Result;
      }
      setUpid(answer);
      try {
        return await finished<Result>(answer);
      } finally {
        // An unreadable log must not look like a failed task, which the user would run again.
        for (const text of await readWarnings(answer).catch(() => [word('logUnread')])) warnings.add(text);
        setUpid(undefined);
      }
    };
  return { upid, collect };
}

export const Warnings = ({ of }: { of: string[] }) =>
  of.map((text) => (
    <p key={text} role="alert">
      <StateText state="warning">{reasonText(text)}</StateText>
    </p>
  ));

export const Outcome = ({ warnings, children }: { warnings: string[]; children: ReactNode }) => (
  <div className="outcome">
    <p role="status">
      <StateText state={warnings.length > 0 ? 'warning' : 'ok'}>
        <b>{word(warnings.length > 0 ? 'doneWithWarnings' : 'done')}</b>
      </StateText>
    </p>
    {typeof children === 'string' ? <p>{children}</p> : children}
    <Warnings of={warnings} />
  </div>
);
