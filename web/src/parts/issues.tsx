import { type ReactNode, useState } from 'react';
import { Link } from 'wouter';
import { word } from '../i18n/words';
import { Button } from '../pf';
import { asSentence } from './sentence';
import { type State, StateIcon } from './state';
import { Since } from './time';

export interface Issue {
  key: string;
  state: State;
  title: ReactNode;
  detail?: ReactNode;
  action?: { label: string; to: string };
  since?: number;
  button?: ReactNode;
}

const SHOWN_AT_FIRST = 3;

/** What is wrong, why, and the next step. */
export function Issues({ issues }: { issues: Issue[] }) {
  const [showsAll, setShowsAll] = useState(false);
  const shown = showsAll || issues.length === SHOWN_AT_FIRST + 1 ? issues : issues.slice(0, SHOWN_AT_FIRST);
  if (issues.length === 0) return null;
  return (
    <ul className="issues" aria-label={word('needsAttention')}>
      {shown.map(({ key, state, title, detail, action, since, button }) => (
        <li key={key} className="issue">
          <StateIcon state={state} />
          <span>
            <b>{asSentence(title)}</b>
            {!!since && (
              <span className="since">
                {' '}
                <Since time={since} />
              </span>
            )}
            {detail && <small>{asSentence(detail)}</small>}
          </span>
          {(action ?? button) && (
            <div className="inline">
              {button}
              {action && <Link href={action.to}>{action.label}</Link>}
            </div>
          )}
        </li>
      ))}
      {shown.length < issues.length && (
        <li className="issue">
          <Button variant="link" isInline onClick={() => setShowsAll(true)}>
            {word('more', { n: issues.length - shown.length })}
          </Button>
        </li>
      )}
    </ul>
  );
}
