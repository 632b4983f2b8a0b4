import { useLayoutEffect, useState, type KeyboardEvent } from 'react';
import { navigate } from 'wouter/use-browser-location';
import { word } from '../../i18n/words';
import { useVirtualRows } from '../../parts/virtual';
import { moveCursor } from './cursor';
import { FEW_NODES, RowCells, type MatrixOptions } from './matrix-row';
import { shortNames } from './model';
import { lunPage } from './queries';
import type { Row } from './rows';
import { t } from './texts';

const CURSOR_ID = 'matrix-cursor';
const DENSE_ROW_HEIGHT = 24;

function Heads({ nodes }: Pick<MatrixOptions, 'nodes'>) {
  const names = nodes.map(({ node }) => node);
  const { prefix, short } = names.length > FEW_NODES ? shortNames(names) : { prefix: '', short: names };
  return (
    <thead>
      <tr aria-rowindex={1}>
        <th className="edge">
          <span className="pf-v6-screen-reader">{t('paths')}</span>
        </th>
        <th scope="col" className="lun-column">
          LUN
        </th>
        <th scope="col" className="size-column">
          {word('size')}
        </th>
        <th scope="col" className="use-column">
          {t('usedBy')}
          {prefix && (
            <span className="node-prefix dim" aria-hidden="true">
              {prefix}
            </span>
          )}
        </th>
        {nodes.map(({ node, online }, column) => (
          <th
            key={node}
            scope="col"
            className={online ? 'node-cell' : 'node-cell dim'}
            aria-label={node}
            title={node}
          >
            {short[column]}
          </th>
        ))}
        <th className="edge">
          <span className="pf-v6-screen-reader">{word('actions')}</span>
        </th>
      </tr>
    </thead>
  );
}

/** The focus stays on the table, which names the current cell: a focused cell would be lost when it scrolls away. */
export function MatrixGrid({
  rows,
  options,
  isDense,
}: {
  rows: Row[];
  options: MatrixOptions;
  isDense: boolean;
}) {
  const { anchor, indexes, before, after, scrollTo } = useVirtualRows(rows.length, DENSE_ROW_HEIGHT);
  const [place, setPlace] = useState<{ key?: string; column: number }>();
  const cursor = {
    row: Math.max(
      0,
      rows.findIndex(({ key }) => key === place?.key),
    ),
    column: place?.column ?? 0,
  };
  const cursorId = `${CURSOR_ID}-${cursor.row}-${cursor.column}`;
  useLayoutEffect(() => {
    if (place) document.querySelector(`[id^=${CURSOR_ID}]`)?.scrollIntoView({ block: 'nearest' });
  }, [place]);

  function onKeyDown(event: KeyboardEvent) {
    const row = rows[cursor.row];
    if (!row || event.target !== event.currentTarget || event.ctrlKey || event.altKey || event.metaKey)
      return;
    const next = moveCursor(rows, options.nodes.length, cursor, event.key);
    if (next) {
      setPlace({ key: rows[next.row]?.key, column: next.column });
      if (!indexes.includes(next.row)) scrollTo(next.row);
    } else if (event.key === 'Enter' && row.kind === 'lun') navigate(lunPage(row.key));
    else if (event.key === 'Enter' || event.key === ' ') options.toggle(row);
    else return;
    event.preventDefault();
  }

  return (
    <table
      className={`matrix ${isDense ? 'is-dense' : ''} ${options.nodes.length > FEW_NODES ? 'has-many-nodes' : ''}`}
      role="grid"
      tabIndex={0}
      onKeyDown={onKeyDown}
      aria-label={t('table')}
      aria-description={t('keys')}
      aria-rowcount={rows.length + 1}
      aria-activedescendant={indexes.includes(cursor.row) ? cursorId : undefined}
    >
      <Heads nodes={options.nodes} />
      <tbody ref={anchor}>
        <tr aria-hidden="true" style={{ height: before }} />
        {indexes.map((index) => {
          const row = rows[index];
          return (
            row && (
              <tr key={row.key} className={`${row.kind}-row`} aria-rowindex={index + 2}>
                <RowCells
                  row={row}
                  options={options}
                  cursor={index === cursor.row ? { column: cursor.column, id: cursorId } : undefined}
                />
              </tr>
            )
          );
        })}
        <tr aria-hidden="true" style={{ height: after }} />
      </tbody>
    </table>
  );
}
