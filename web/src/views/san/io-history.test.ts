import { expect, test } from 'vitest';
import { combine } from './io-history';

test('rates are added up, and latencies are weighted by their requests', () => {
  const { iops, throughput, latency } = combine([
    { time: 120, iops: 30, throughput: 100, latency: 1 },
    { time: 60, iops: 0, throughput: 0 },
    { time: 120, iops: 10, throughput: 50, latency: 5 },
  ]);
  expect(iops.map(({ value }) => value)).toEqual([0, 40]);
  expect(throughput.map(({ value }) => value)).toEqual([0, 150]);
  expect(latency).toEqual([{ time: 120, value: 2 }]);
});
