import { percent, sizeOf } from '../i18n/format';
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
  /** When the figures were last true, if they cannot be read now. */
  staleSince?: number;
  note?: string;
  limits?: readonly [warning: number, failed: number];
}

export function Space({ used, total, staleSince, note, limits = SPACE_LIMITS }: Props) {
  const part = total > 0 ? used / total : 0;
  const state = part >= limits[1] ? 'failed' : part >= limits[0] ? 'warning' : 'ok';
  return (
    <span className={`space is-${staleSince ? 'old' : state}`}>
      <span>
        {sizeOf(used, total)}
        <small>{staleSince ? <Ago time={staleSince} /> : `${note ?? ''} ${percent(part)}`}</small>
      </span>
      <Bar part={part} />
    </span>
  );
}
