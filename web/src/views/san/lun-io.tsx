// The charts of a LUN's I/O. Each node is asked separately, so that a silent one delays nothing.
import { useQueries } from '@tanstack/react-query';
import { path } from '../../api';
import { apiQuery } from '../../api/queries';
import { list, milliseconds, now, size } from '../../i18n/format';
import { Chart } from '../../parts/chart';
import { combine, type IoFigure, type IoPoint } from './io-history';
import { t } from './texts';
import type { SanNode } from './types';

const POLL_MS = 10_000;
const SHORTEST_SPAN = 600;

/** `leastMax` keeps the scale from magnifying the few requests of an idle LUN. */
const FIGURES: { name: IoFigure; leastMax: number; format: (value: number) => string }[] = [
  { name: 'latency', leastMax: 0.001, format: (seconds) => milliseconds(seconds * 1000) },
  { name: 'iops', leastMax: 10, format: (value) => String(Math.round(value)) },
  { name: 'throughput', leastMax: 1 << 20, format: (bytes) => t('perSecond', { size: size(bytes) }) },
];

export function LunIo({ wwid, nodes }: { wwid: string; nodes: SanNode[] }) {
  const answers = useQueries({
    queries: nodes.map(({ node, online }) => ({
      ...apiQuery<IoPoint[]>(path`/nodes/${node}/luns/${wwid}/io`),
      enabled: !!online,
      refetchInterval: POLL_MS,
    })),
  });
  const missing = nodes.filter(({ online }, i) => !online || answers[i]?.isError).map(({ node }) => node);
  const series = combine(answers.flatMap(({ data = [] }) => data));
  const [first, last] = [series.iops[0], series.iops.at(-1)];
  return (
    <section className="panel" aria-label={t('io')}>
      <h2>{t('io')}</h2>
      {!first && <p className="dim">{t('noIo')}</p>}
      {first &&
        FIGURES.map(({ name, leastMax, format }) => {
          const points = series[name];
          const latest = points.find(({ time }) => time === last?.time);
          const max = Math.max(leastMax, ...points.map(({ value }) => value * 1.4));
          const label = t(name, { value: latest ? format(latest.value) : '–' });
          return (
            <div key={name}>
              <p className="varies">{label}</p>
              <Chart
                label={label}
                points={points}
                start={Math.min(first.time, now() - SHORTEST_SPAN)}
                now={now()}
                max={max}
                maxLabel={format(max)}
              />
            </div>
          );
        })}
      {missing.length > 0 && <p className="dim">{t('ioMissing', { nodes: list(missing) })}</p>}
    </section>
  );
}
