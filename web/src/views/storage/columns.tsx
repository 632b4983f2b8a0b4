import type { ReactNode } from 'react';
import type { Volume } from '../../api/types';
import { dateTime, day, size } from '../../i18n/format';
import { word } from '../../i18n/words';
import type { Column } from '../../parts/data-table';
import { shortName } from '../storages/names';
import type { Kind } from './kinds';
import type { Site } from './site';
import { SnapshotCount } from './snapshot-counts';
import { t } from './texts';
import { ownerOf, UseCell, type Uses } from './uses';

/** `position` is the volume's index in the daemon's list. */
export type Row = Volume & { position: number };

const bytes = (title: string, figure: 'size' | 'used'): Column<Row> => ({
  title,
  width: 10,
  isNumber: true,
  sortBy: (row) => row[figure] ?? 0,
  cell: (row) => row[figure] !== undefined && size(row[figure]),
});

export function columnsOf(
  site: Site,
  kind: Kind,
  uses: Uses,
  nameCell: (row: Row) => ReactNode,
): Column<Row>[] {
  const name = { title: word('name'), sortBy: shortName, cell: nameCell };
  const guest: Column<Row> = { title: t('guest'), width: 11, cell: (row) => ownerOf(row, uses) };
  const use: Column<Row> = {
    title: t('usedAs'),
    width: 19,
    cell: (row) => <UseCell volume={row} uses={uses} />,
  };
  const date: Column<Row> = {
    title: t('date'),
    width: 16,
    wideOnly: kind !== 'backup',
    sortBy: ({ ctime = 0 }) => ctime,
    cell: ({ ctime }) => !!ctime && <time>{dateTime(ctime)}</time>,
  };
  const length = bytes(word('size'), 'size');
  if (kind === 'backup')
    return [
      name,
      guest,
      date,
      length,
      { title: t('notes'), width: 14, wideOnly: true, cell: ({ notes }) => notes?.split('\n')[0] },
    ];
  if (kind !== 'volumes') return [name, guest, use, date, length];
  return [
    name,
    guest,
    use,
    length,
    { ...bytes(t('reallyUsed'), 'used'), wideOnly: true },
    {
      title: t('snapshots'),
      width: 9,
      wideOnly: true,
      cell: (row) => row.snapshots ?? <SnapshotCount site={site} volid={row.volid} position={row.position} />,
    },
    { ...date, width: 11, cell: ({ ctime }) => !!ctime && <time title={dateTime(ctime)}>{day(ctime)}</time> },
  ];
}
