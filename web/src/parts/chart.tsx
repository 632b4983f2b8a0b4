import { ago, inAbout } from '../i18n/format';
import { word } from '../i18n/words';
import './chart.css';

export interface Point {
  time: number;
  value: number;
}

interface Props {
  /** What the chart shows, in words. */
  label: string;
  points: Point[];
  forecast?: Point;
  start: number;
  now: number;
  max: number;
  maxLabel: string;
}

const HEIGHT = 40;

export function Chart({ label, points, forecast, start, now, max, maxLabel }: Props) {
  const end = forecast ? now + (now - start) / 2 : now;
  const x = (time: number) => Math.min(Math.max((time - start) / (end - start), 0), 1) * 100;
  const line = (...through: Point[]) =>
    through.map(({ time, value }) => `${x(time)},${HEIGHT * (1 - value / max)}`).join(' ');
  const [first, last] = [points[0], points.at(-1)];
  return (
    <div className="chart" role="img" aria-label={label}>
      <svg className="varies" viewBox={`0 0 100 ${HEIGHT}`} preserveAspectRatio="none">
        {[0, HEIGHT / 2, HEIGHT].map((y) => (
          <line key={y} x1="0" x2="100" y1={y} y2={y} />
        ))}
        {first && last && (
          <g>
            <polygon points={line({ ...first, value: 0 }, ...points, { ...last, value: 0 })} />
            <polyline points={line(...points)} />
            <polyline className="latest" points={line(last, last)} />
            {forecast && <polyline className="forecast" points={line(last, forecast)} />}
          </g>
        )}
      </svg>
      <span className="top varies">{maxLabel}</span>
      <div>
        <time>{ago(start)}</time>
        <span>{word('now')}</span>
        {forecast && <time className="ahead">{inAbout(end - now)}</time>}
      </div>
    </div>
  );
}
