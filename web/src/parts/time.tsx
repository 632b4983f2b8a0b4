import { useEffect, useState } from 'react';
import { ago, dateTime, duration, now } from '../i18n/format';
import { word } from '../i18n/words';

/** The time in seconds since the epoch; renders the component again as it passes. */
export function useNow(): number {
  const [time, setTime] = useState(now);
  useEffect(() => {
    const timer = setInterval(() => setTime(now()), 1000);
    return () => clearInterval(timer);
  }, []);
  return time;
}

export function Ago({ time }: { time: number }) {
  useNow();
  return (
    <time dateTime={new Date(time * 1000).toISOString()} title={dateTime(time)}>
      {ago(time)}
    </time>
  );
}

/** "for 4 min" */
export const Since = ({ time }: { time: number }) => (
  <time title={dateTime(time)}>{word('lasting', { duration: duration(useNow() - time) })}</time>
);
