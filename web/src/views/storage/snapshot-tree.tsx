import type { Snapshot } from '../../api/types';
import { dateTime, size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { type Action, ActionButton } from '../../parts/actions';
import { t } from './texts';
import { flattenTree, NOW, withNow } from './tree';
import './snapshot-tree.css';

interface Props {
  /** Of the volume or guest. */
  name: string;
  snapshots: Snapshot[];
  tellsCurrent: boolean;
  actions: (snapshot: Snapshot) => Action[];
  note?: (snapshot: Snapshot) => string | undefined;
}

const MAX_INDENT = 6;

const indent = (depth: number) => ({
  className: depth > 0 ? 'is-child' : undefined,
  style: { marginInlineStart: `${Math.min(depth, MAX_INDENT) * 1.2}rem` },
});

export const SnapshotTree = ({ name, snapshots, tellsCurrent, actions, note }: Props) => (
  <ol className="tree" aria-label={t('snapshotsOf', { name })}>
    {flattenTree(withNow(snapshots, tellsCurrent)).map(({ snapshot, depth }) =>
      snapshot.name === NOW ? (
        <li key={NOW} aria-level={depth + 1}>
          <span {...indent(depth)}>{word('now')}</span>
        </li>
      ) : (
        <li key={snapshot.name} aria-level={depth + 1}>
          <b {...indent(depth)}>{snapshot.name}</b>
          <span className="dim">
            <time>{!!snapshot.ctime && dateTime(snapshot.ctime)}</time>
            {snapshot.space && `, ${size(snapshot.space.allocated)}`}
            <small>{snapshot.deleting ? t('halfRemoved') : note?.(snapshot)}</small>
          </span>
          <span className="inline">
            {actions(snapshot).map(({ label, obstacle, run }) => (
              <ActionButton
                key={label}
                variant="link"
                isInline
                aria-label={`${label}: ${snapshot.name}`}
                obstacle={obstacle}
                onClick={run}
              >
                {label}
              </ActionButton>
            ))}
          </span>
        </li>
      ),
    )}
  </ol>
);
