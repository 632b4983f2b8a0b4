import { useEffect, useState } from 'react';
import { ago, dateTime, now } from '../i18n/format';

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
