import { useLayoutEffect, useRef } from 'react';
import { QueryError } from '../../parts/feedback';
import { useTaskLog } from './queries';
import './tasks.css';
import { t } from './texts';

const NEAR_END_PX = 8;

/** Follows the end of the log until the user scrolls up. */
export function TaskLog({ upid }: { upid: string }) {
  const { data: lines, error } = useTaskLog(upid);
  const box = useRef<HTMLPreElement>(null);
  const isFollowing = useRef(true);
  useLayoutEffect(() => {
    if (isFollowing.current) box.current?.scrollTo({ top: box.current.scrollHeight });
  }, [lines]);

  if (!lines?.length) return <QueryError error={error} />;
  return (
    <pre
      ref={box}
      className="task-log"
      role="log"
      aria-live="off"
      aria-label={t('log')}
      tabIndex={0}
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
        isFollowing.current = scrollHeight - scrollTop - clientHeight < NEAR_END_PX;
      }}
    >
      {lines.map((line) => line.t).join('\n')}
    </pre>
  );
}
