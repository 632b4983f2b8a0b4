import AngleIcon from '@patternfly/react-icons/dist/esm/icons/angle-right-icon';
import { type KeyboardEvent, memo, type ReactNode, useState } from 'react';
import { word } from '../i18n/words';
import { Button } from '../pf';
import { type Action, ActionMenu } from './actions';

export interface Column<T> {
  title: string;
  cell: (row: T) => ReactNode;
  /** In percent. */
  width?: number;
  isNumber?: boolean;
  /** A phone shows it only after a tap on the row. */
  wideOnly?: boolean;
  sortBy?: (row: T) => string | number;
}

export interface RowOptions<T> {
  columns: Column<T>[];
  rowKey: (row: T) => string;
  /** For the labels of a row's buttons; the default is its key. */
  rowName?: (row: T) => string;
  rowClass?: (row: T) => string | undefined;
  actions?: (row: T) => Action[];
  /** What opens below a row; undefined if this row has nothing. */
  details?: (row: T) => ReactNode;
  openKey?: string;
  onOpen?: (key: string | undefined) => void;
  /** The keys of the selected rows. Each row gets a checkbox. */
  selected?: Set<string>;
  onSelect?: (keys: Set<string>) => void;
}

interface Props<T> {
  row: T;
  index: number;
  options: RowOptions<T>;
  measure?: (element: Element | null) => void;
}

export const cellClass = <T,>({ isNumber, wideOnly }: Column<T>) =>
  `${isNumber ? 'number' : ''} ${wideOnly ? 'wide-only' : ''}`;

function Row<T>({ row, index, options, measure }: Props<T>) {
  const { columns, rowKey, rowName = rowKey, rowClass, actions, details, openKey, onOpen } = options;
  const [isTapped, setTapped] = useState(false);
  const { selected, onSelect } = options;
  const name = rowName(row);
  const below = details?.(row);
  const isOpen = !!below && openKey === rowKey(row);
  const toggle = () => onOpen?.(isOpen ? undefined : rowKey(row));

  function select() {
    const keys = new Set(selected);
    if (!keys.delete(rowKey(row))) keys.add(rowKey(row));
    onSelect?.(keys);
  }

  function onKeyDown(event: KeyboardEvent) {
    if (event.key !== ' ' || !below || !(event.target instanceof HTMLAnchorElement)) return;
    event.preventDefault();
    toggle();
  }

  return (
    <tbody ref={measure} data-index={index} className={isTapped ? 'is-tapped' : undefined}>
      <tr
        className={rowClass?.(row)}
        aria-rowindex={index + 2}
        onKeyDown={onKeyDown}
        onClick={() => setTapped(!isTapped)}
      >
        {selected && (
          <td className="row-select">
            <input
              type="checkbox"
              aria-label={word('select', { name })}
              checked={selected.has(rowKey(row))}
              onChange={select}
            />
          </td>
        )}
        {details && (
          <td className="row-toggle">
            {below && (
              <Button
                variant="plain"
                icon={<AngleIcon />}
                aria-label={word('detailsOf', { name })}
                aria-expanded={isOpen}
                onClick={toggle}
              />
            )}
          </td>
        )}
        {columns.map((column) => (
          <td key={column.title} className={cellClass(column)} data-label={column.title}>
            {column.cell(row)}
          </td>
        ))}
        {actions && (
          <td className="row-actions">
            <ActionMenu label={word('actionsOf', { name })} actions={actions(row)} />
          </td>
        )}
      </tr>
      {isOpen && (
        <tr className="opened">
          <td colSpan={selected ? 2 : 1} />
          <td colSpan={columns.length + (actions ? 1 : 0)}>{below}</td>
        </tr>
      )}
    </tbody>
  );
}

/** Scrolling renders only the rows that come into sight. */
export const TableRow = memo(Row) as typeof Row;
