import type { Schema } from '../../api/types';
import type { Point } from '../../parts/chart';

export type IoPoint = Schema<'IoPoint'>;
export type IoFigure = 'iops' | 'throughput' | 'latency';

/** Adds up the nodes' figures for each minute. The latency is the mean of all requests, so an idle minute has none. */
export function combine(ofAllNodes: IoPoint[]): Record<IoFigure, Point[]> {
  const series: Record<IoFigure, Point[]> = { iops: [], throughput: [], latency: [] };
  for (const time of [...new Set(ofAllNodes.map((point) => point.time))].sort((a, b) => a - b)) {
    const points = ofAllNodes.filter((point) => point.time === time);
    const sum = (valueOf: (point: IoPoint) => number) => points.reduce((all, one) => all + valueOf(one), 0);
    const requests = sum(({ iops = 0 }) => iops);
    series.iops.push({ time, value: requests });
    series.throughput.push({ time, value: sum(({ throughput = 0 }) => throughput) });
    if (requests > 0)
      series.latency.push({ time, value: sum(({ iops = 0, latency = 0 }) => iops * latency) / requests });
  }
  return series;
}
