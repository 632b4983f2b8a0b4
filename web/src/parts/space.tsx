import { percent, size, sizeOf } from '../i18n/format';
import { word } from '../i18n/words';
import type { State } from './state';
import { Ago } from './time';

export const SPACE_LIMITS = [0.85, 0.95] as const;

export const Bar = ({ part }: { part: number }) => (
  <span className="bar" aria-hidden="true">
    <i style={{ width: `${Math.min(part, 1) * 100}%` }} />
  </span>
);

interface Props {
  used: number;
  total: number;
  /** A quota or a reserve can make it less than what is unused. */
  avail?: number;
  /** When the figures were last true, if they cannot be read now. */
  staleSince?: number;
  note?: string;
  limits?: readonly [warning: number, failed: number];
  /** In place of the limits. */
  state?: State;
}

export function Space({ used, total, avail, staleSince, note, state, limits = SPACE_LIMITS }: Props) {
  const part = total > 0 ? used / total : 0;
  const byLimits = part >= limits[1] ? 'failed' : part >= limits[0] ? 'warning' : 'ok';
  return (
    <span className={`space is-${staleSince ? 'old' : (state ?? byLimits)}`}>
      <span>
        {sizeOf(used, total)}
        <small>{staleSince ? <Ago time={staleSince} /> : `${note ?? ''} ${percent(part)}`}</small>
      </span>
      <Bar part={part} />
      {avail !== undefined && !staleSince && <small>{word('free', { size: size(avail) })}</small>}
    </span>
  );
}
