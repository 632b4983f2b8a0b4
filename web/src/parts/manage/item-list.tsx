import { useState } from 'react';
import { type Action, ActionButton } from '../actions';
import { DataTable } from '../data-table';
import { Loaded } from '../feedback';
import { SearchBox } from '../filter';
import { sortRows } from '../order';
import { matches } from '../search';
import type { RowOptions } from '../table-row';
import { m } from './texts';

const FILTER_FROM = 10;

interface Props<T> extends RowOptions<T> {
  title: string;
  help?: string;
  query: { data: T[] | undefined; error: Error | null };
  buttons?: Action[];
  /** Not the main list of its page, so none of its buttons is blue. */
  isMinor?: boolean;
  empty?: string;
}

/** The last one is the main action. Only menus mark a dialog with an ellipsis. */
export const ActionButtons = ({ of, isMinor }: { of: Action[]; isMinor?: boolean }) =>
  of.map(({ label, obstacle, run }, index) => (
    <ActionButton
      key={index}
      variant={isMinor || index < of.length - 1 ? 'secondary' : 'primary'}
      obstacle={obstacle}
      onClick={run}
    >
      {label.replace(/…$/, '')}
    </ActionButton>
  ));

const textsOf = (row: object) =>
  Object.values(row)
    .flat()
    .filter((value) => typeof value === 'string');

/** A titled table in the order of its keys. A long one gets a filter. */
export function ItemList<T extends object>({
  title,
  help,
  query,
  buttons = [],
  isMinor,
  empty,
  ...table
}: Props<T>) {
  const [text, setText] = useState('');
  return (
    <section className="titled" aria-label={title}>
      <div className="list-head">
        <div>
          <h2>{title}</h2>
          {help && <p className="dim">{help}</p>}
        </div>
        {(text || (query.data?.length ?? 0) >= FILTER_FROM) && (
          <SearchBox
            aria-label={m('filter')}
            placeholder={m('filter')}
            value={text}
            onChange={({ target }) => setText(target.value)}
          />
        )}
        <ActionButtons of={buttons} isMinor={isMinor} />
      </div>
      <Loaded query={query}>
        {(rows) => (
          <DataTable
            {...table}
            label={title}
            rows={sortRows(
              rows.filter((row) => matches(text, ...textsOf(row))),
              table.rowKey,
              false,
            )}
            empty={<p className="no-items">{text ? m('noMatch') : (empty ?? m('noneYet'))}</p>}
          />
        )}
      </Loaded>
    </section>
  );
}
