// The figures of `pvesm top`, as columns of a table.
import { useApi } from '../../api';
import type { Params } from '../../api/client';
import type { Schema } from '../../api/types';
import { milliseconds, size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import type { Column } from '../../parts/data-table';
import { StateText } from '../../parts/state';
import { t } from './texts';

export type Io = Schema<'ClusterIo'>;
type Figures = Omit<Schema<'LunIo'>, 'wwid' | 'storages'>;

const POLL_MS = 2000;

export const useIo = (params?: Params) => useApi<Io>('/cluster/io', params, { refetchInterval: POLL_MS });

const rate = (bytes?: number) => (bytes === undefined ? '–' : t('perSecond', { size: size(bytes) }));

function Latency({ row: { counted, stalled, latency } }: { row: Figures }) {
  if (!counted) return <span className="dim">{t('noCounters')}</span>;
  if (stalled) return <StateText state="failed">{t('stalled')}</StateText>;
  return latency === undefined ? '–' : milliseconds(latency * 1000);
}

export const figureColumns = (): Column<Figures>[] => [
  {
    title: 'IOPS',
    width: 8,
    isNumber: true,
    sortBy: ({ iops = -1 }) => iops,
    cell: ({ iops }) => (iops === undefined ? '–' : String(Math.round(iops))),
  },
  {
    title: t('read'),
    width: 11,
    isNumber: true,
    wideOnly: true,
    sortBy: ({ read_throughput = -1 }) => read_throughput,
    cell: ({ read_throughput }) => rate(read_throughput),
  },
  {
    title: t('write'),
    width: 11,
    isNumber: true,
    wideOnly: true,
    sortBy: ({ write_throughput = -1 }) => write_throughput,
    cell: ({ write_throughput }) => rate(write_throughput),
  },
  {
    title: t('latency'),
    width: 12,
    isNumber: true,
    sortBy: ({ stalled, latency = -1 }) => (stalled ? Number.MAX_VALUE : latency),
    cell: (row) => <Latency row={row} />,
  },
  {
    title: t('queue'),
    width: 9,
    isNumber: true,
    wideOnly: true,
    sortBy: ({ in_flight = -1 }) => in_flight,
    cell: ({ in_flight }) => String(in_flight ?? '–'),
  },
];

/** The nodes whose figures are missing. A node that has only just begun to measure is no problem. */
export const missingFigures = (io?: Io) =>
  (io?.nodes ?? [])
    .filter(({ state, reason }) => state !== 'starting' && (state !== 'ok' || reason))
    .map(({ node, state, reason }) => ({
      key: node,
      state: 'warning' as const,
      title: t('missing', { node }),
      detail: state === 'offline' ? word('nodeIsOffline', { node }) : reasonText(reason),
    }));

export const isStarting = (io?: Io) => !!io?.nodes.some(({ state }) => state === 'starting');
