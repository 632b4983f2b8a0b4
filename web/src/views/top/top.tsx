import { Link } from 'wouter';
import { path } from '../../api';
import type { Schema } from '../../api/types';
import { list } from '../../i18n/format';
import { word } from '../../i18n/words';
import { type Column, DataTable } from '../../parts/data-table';
import { Loaded } from '../../parts/feedback';
import { FilterBar, NoMatch } from '../../parts/filter';
import { Issues } from '../../parts/issues';
import { m, TabbedPage } from '../../parts/manage';
import { useQueryParam } from '../../parts/query';
import { matches } from '../../parts/search';
import { Named, StateText } from '../../parts/state';
import { guestAddress } from '../guests/queries';
import { figureColumns, type Io, isStarting, missingFigures, useIo } from './figures';
import { topPage } from './page';
import { t } from './texts';

const PATH_STATES = { ok: 'ok', slow: 'warning', standby: 'off', failed: 'failed' } as const;

interface Props<T> {
  label: string;
  rowsOf: (io: Io) => T[];
  /** They identify the row, and the filter searches them. */
  namesOf: (row: T) => (string | undefined)[];
  columns: Column<T>[];
  empty: string;
}

/** The rows keep the daemon's order, with the slowest first, until the user sorts them. */
function IoTable<T extends { node: string }>({ label, rowsOf, namesOf, columns, empty }: Props<T>) {
  const query = useIo();
  const [text] = useQueryParam('q');
  const nodeColumn: Column<T> = {
    title: word('node'),
    width: 8,
    sortBy: ({ node }) => node,
    cell: ({ node }) => node,
  };
  return (
    <>
      <Issues issues={missingFigures(query.data)} />
      <FilterBar label={m('filter')} placeholder={m('filter')} />
      <Loaded query={query}>
        {(io) => (
          <DataTable
            label={label}
            columns={[...columns.slice(0, 1), nodeColumn, ...columns.slice(1)]}
            rows={rowsOf(io).filter((row) => matches(text, row.node, ...namesOf(row)))}
            rowKey={(row) => [row.node, ...namesOf(row)].join(' ')}
            empty={
              rowsOf(io).length > 0 ? (
                <NoMatch title={m('noMatch')} />
              ) : (
                <p className="no-items">{isStarting(io) ? t('measuring') : empty}</p>
              )
            }
          />
        )}
      </Loaded>
    </>
  );
}

function Disks() {
  const uncounted = useIo().data?.uncounted.map(({ storage }) => storage) ?? [];
  return (
    <>
      <IoTable<Schema<'DiskIo'>>
        label={t('disks')}
        rowsOf={({ disks }) => disks}
        namesOf={({ guest, name, disk, volid }) => [guest, name, disk, volid]}
        columns={[
          {
            title: m('guest'),
            sortBy: ({ guest, name = guest }) => name,
            cell: ({ guest, name = guest, node }) => (
              <Link href={guestAddress({ id: guest, node })}>
                {name === guest ? name : `${guest} ${name}`}
              </Link>
            ),
          },
          { title: t('disk'), width: 25, cell: ({ disk, volid }) => <Named name={disk} what={volid} /> },
          ...figureColumns(),
        ]}
        empty={t('noDisks')}
      />
      {uncounted.length > 0 && <p className="dim">{t('uncounted', { storages: list(uncounted) })}</p>}
    </>
  );
}

const Luns = () => (
  <IoTable<Schema<'LunIo'>>
    label={t('luns')}
    rowsOf={({ luns }) => luns}
    namesOf={({ wwid, storages = [] }) => [wwid, ...storages]}
    columns={[
      {
        title: 'LUN',
        sortBy: ({ wwid }) => wwid,
        cell: ({ wwid, storages }) => (
          <Named to={path`/san/${wwid}`} name={wwid} what={storages?.join(', ')} />
        ),
      },
      ...figureColumns(),
    ]}
    empty={t('noLuns')}
  />
);

const Paths = () => (
  <IoTable<Schema<'PathIo'>>
    label={t('paths')}
    rowsOf={({ paths }) => paths}
    namesOf={({ wwid, dev, node_port, array_port, storages = [] }) => [
      wwid,
      dev,
      node_port,
      array_port,
      ...storages,
    ]}
    columns={[
      {
        title: t('path'),
        sortBy: ({ wwid, dev }) => `${wwid} ${dev}`,
        cell: ({ wwid, dev, node_port, array_port }) => (
          <Named to={path`/san/${wwid}`} name={`${dev}: ${node_port} → ${array_port}`} what={wwid} />
        ),
      },
      {
        title: word('state'),
        width: 10,
        sortBy: ({ state }) => state,
        cell: ({ state }) => <StateText state={PATH_STATES[state]}>{t(state)}</StateText>,
      },
      ...figureColumns(),
    ]}
    empty={t('noLuns')}
  />
);

export const TopPage = () => (
  <TabbedPage
    address="/top"
    title={topPage.label()}
    tabs={[
      { name: 'disks', label: t('disks'), View: Disks },
      { name: 'luns', label: t('luns'), View: Luns },
      { name: 'paths', label: t('paths'), View: Paths },
    ]}
  >
    {t('about')}
  </TabbedPage>
);
