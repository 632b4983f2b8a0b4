// A plain table in PatternFly's tokens. Its Table component has no virtual rows and a large style sheet.
import { type ReactNode, useEffect, useMemo, useRef, useState } from 'react';
import { useSearch } from 'wouter/use-browser-location';
import { word } from '../i18n/words';
import { Button } from '../pf';
import { Loading } from './feedback';
import { keepOrder, sortRows } from './order';
import { useQueryParam } from './query';
import { cellClass, type Column, type RowOptions, TableRow } from './table-row';
import { LONG_LIST, useVirtualRows } from './virtual';

export type { Column };

interface Props<T> extends RowOptions<T> {
  label: string;
  /** Undefined while loading. */
  rows: T[] | undefined;
  empty?: ReactNode;
  /** The row to scroll to in a long list; the default is the one that is open at first. */
  revealKey?: string;
}

const ROW_HEIGHT = 38;
/** A row's menu is drawn outside of the table, but belongs to it. */
const HAS_OPEN_MENU = ':has(.row-actions [aria-expanded=true])';

/** `?sort=2` sorts by the second column, `?sort=-2` in reverse. */
function ColumnHead<T>({ column, position }: { column: Column<T>; position: number }) {
  const [sort, setSort] = useQueryParam('sort');
  const direction =
    Number(sort) === position ? 'ascending' : Number(sort) === -position ? 'descending' : 'none';
  const next = { none: `${position}`, ascending: `-${position}`, descending: '' }[direction];
  return (
    <th
      scope="col"
      className={cellClass(column)}
      style={{ width: column.width && `${column.width}%` }}
      aria-sort={column.sortBy && direction}
    >
      {column.sortBy ? (
        <button type="button" onClick={() => setSort(next)}>
          {column.title}
        </button>
      ) : (
        column.title
      )}
    </th>
  );
}

/** Sorts the rows, but keeps their order from `hold` until `release`, or until the user sorts or filters. */
function useOrder<T>({ rows, columns, rowKey }: Props<T>) {
  const search = useSearch();
  const sort = Number(useQueryParam('sort')[0]);
  const [held, setHeld] = useState<{ keys: string[]; search: string }>();
  const sortBy = columns[Math.abs(sort) - 1]?.sortBy;
  const keys = held?.search === search ? held.keys : undefined;
  const sorted = useMemo(
    () => (rows && sortBy ? sortRows(rows, sortBy, sort < 0) : (rows ?? [])),
    [rows, sortBy, sort],
  );
  const shown = useMemo(() => (keys ? keepOrder(sorted, keys, rowKey) : sorted), [sorted, keys, rowKey]);
  return {
    shown,
    isOutdated: shown.some((row, index) => row !== sorted[index]),
    hold: () => {
      if (!keys) setHeld({ keys: sorted.map(rowKey), search });
    },
    release: () => setHeld(undefined),
  };
}

function Rows<T>({ rows, options }: { rows: T[]; options: Props<T> }) {
  const { anchor, indexes, before, after, measure, scrollTo } = useVirtualRows(rows.length, ROW_HEIGHT);
  const toReveal = useRef(options.revealKey ?? options.openKey);
  useEffect(() => {
    const index = toReveal.current ? rows.findIndex((row) => options.rowKey(row) === toReveal.current) : -1;
    if (index < 0) return;
    toReveal.current = undefined;
    if (rows.length > LONG_LIST) scrollTo(index);
  }, [rows, options, scrollTo]);

  return (
    <>
      <tbody ref={anchor} aria-hidden="true">
        <tr style={{ height: before }} />
      </tbody>
      {indexes.map((index) => {
        const row = rows[index];
        return (
          row && (
            <TableRow key={options.rowKey(row)} row={row} index={index} options={options} measure={measure} />
          )
        );
      })}
      <tbody aria-hidden="true">
        <tr style={{ height: after }} />
      </tbody>
    </>
  );
}

function SelectAll<T>({ rows = [], rowKey, selected, onSelect }: Props<T>) {
  const hasAll = rows.length > 0 && rows.every((row) => selected?.has(rowKey(row)));
  return (
    <th className="row-select">
      <input
        type="checkbox"
        aria-label={word('selectAll')}
        checked={hasAll}
        onChange={() => onSelect?.(new Set(hasAll ? [] : rows.map(rowKey)))}
      />
    </th>
  );
}

export function DataTable<T>(props: Props<T>) {
  const { label, rows, columns, details, actions, empty } = props;
  const { shown, isOutdated, hold, release } = useOrder(props);
  if (rows?.length === 0 && empty) return empty;
  return (
    <div
      className={`data-table ${shown.length > LONG_LIST ? 'is-long' : ''}`}
      onPointerMove={hold}
      onFocus={hold}
      onPointerLeave={({ currentTarget }) =>
        currentTarget.matches(`:focus-within, ${HAS_OPEN_MENU}`) || release()
      }
      onBlur={({ currentTarget, relatedTarget }) =>
        currentTarget.matches(`:hover, ${HAS_OPEN_MENU}`) ||
        currentTarget.contains(relatedTarget) ||
        release()
      }
    >
      {isOutdated && (
        <Button className="sort-again" variant="link" isInline onClick={release}>
          {word('sortAgain')}
        </Button>
      )}
      <table aria-label={label} aria-rowcount={shown.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            {props.selected && <SelectAll {...props} />}
            {details && (
              <th className="row-toggle">
                <span className="pf-v6-screen-reader">{word('details')}</span>
              </th>
            )}
            {columns.map((column, index) => (
              <ColumnHead key={column.title} column={column} position={index + 1} />
            ))}
            {actions && (
              <th className="row-actions">
                <span className="pf-v6-screen-reader">{word('actions')}</span>
              </th>
            )}
          </tr>
        </thead>
        <Rows rows={shown} options={props} />
      </table>
      {!rows && <Loading />}
    </div>
  );
}
