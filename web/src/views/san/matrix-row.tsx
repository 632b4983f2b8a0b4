import AngleIcon from '@patternfly/react-icons/dist/esm/icons/angle-right-icon';
import { memo, type ReactNode } from 'react';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { ActionMenu, type Action } from '../../parts/actions';
import { Marks, Named, StateIcon, StateText, type State } from '../../parts/state';
import { lunName, pathMarks, type PortRow } from './model';
import { lunPage } from './queries';
import type { LunRow, Row } from './rows';
import { tellCell } from './sentences';
import { t } from './texts';
import type { Lun } from './types';
import { UsedBy } from './used-by';

/** Up to this many nodes each path has a mark; above, each node has one cell. */
export const FEW_NODES = 6;

export interface MatrixOptions {
  nodes: { node: string; online: number }[];
  openWwid?: string;
  toggle: (row: Row) => void;
  actionsOf: (lun: Lun) => Action[];
}

interface Props<R> {
  row: R;
  options: MatrixOptions;
  /** The node's column that has the keyboard's cursor, if that is in this row. */
  cursor?: { column: number; id: string };
}

/** Without children the cell is one block, which only its label explains. */
function NodeCell({
  state,
  label,
  id,
  children,
}: {
  state: State;
  label: string;
  id?: string;
  children: ReactNode;
}) {
  return (
    <td className="node-cell" id={id} aria-label={label} title={label}>
      {children || <i className={`is-${state}`} />}
    </td>
  );
}

function LunCells({ row, options, cursor }: Props<LunRow>) {
  const { lun, cells } = row;
  const name = lunName(lun);
  return (
    <>
      <td className="edge">
        <button
          type="button"
          className="fold"
          tabIndex={-1}
          aria-label={t('pathsOfLun', { lun: name })}
          aria-expanded={options.openWwid === lun.wwid}
          onClick={() => options.toggle(row)}
        >
          <AngleIcon />
        </button>
        <StateIcon state={row.state} />
      </td>
      <th scope="row">
        <Named to={lunPage(lun.wwid)} name={name} what={<code>{lun.wwid}</code>} />
      </th>
      <td>{size(lun.size)}</td>
      <td>
        <UsedBy lun={lun} />
      </td>
      {cells.map((cell, column) => (
        <NodeCell
          key={cell.node}
          state={cell.state}
          label={`${cell.node}: ${tellCell(lun, cell, 'pathsOf')}`}
          id={column === cursor?.column ? cursor.id : undefined}
        >
          {cells.length <= FEW_NODES && <Marks of={pathMarks(cell)}>{tellCell(lun, cell, 'of')}</Marks>}
        </NodeCell>
      ))}
      <td className="edge">
        <ActionMenu label={word('actionsOf', { name })} actions={options.actionsOf(lun)} />
      </td>
    </>
  );
}

function tellPaths(paths: PortRow['paths'], isOnline: boolean): [State, string] {
  const up = paths.filter((path) => path.usable).length;
  if (paths.length === 0) return ['off', t(isOnline ? 'noPath' : 'unknown')];
  if (up === 0) return ['gone', t('lost')];
  return up === paths.length ? ['ok', t('active')] : ['warning', t('of', { n: up, all: paths.length })];
}

function PortCells({ row, options: { nodes }, cursor }: Props<PortRow>) {
  return (
    <>
      <td />
      <th scope="row" colSpan={3}>
        <span className="dim">{t('arrayPort')}</span> {row.port}
      </th>
      {nodes.map(({ node, online }, column) => {
        const [state, text] = tellPaths(
          row.paths.filter((path) => path.node === node),
          !!online,
        );
        return (
          <NodeCell
            key={node}
            state={state}
            label={`${node}: ${text}`}
            id={column === cursor?.column ? cursor.id : undefined}
          >
            {nodes.length <= FEW_NODES && <StateText state={state}>{text}</StateText>}
          </NodeCell>
        );
      })}
      <td />
    </>
  );
}

/** Scrolling renders only the rows that come into sight. */
export const RowCells = memo(function RowCells({ row, options, cursor }: Props<Row>) {
  if (row.kind === 'lun') return <LunCells row={row} options={options} cursor={cursor} />;
  if (row.kind === 'port') return <PortCells row={row} options={options} cursor={cursor} />;
  return (
    <td colSpan={4} id={cursor?.id}>
      {row.kind === 'group' ? (
        <>
          <b>{t(row.key)}</b> <span className="dim">{row.count}</span>
        </>
      ) : (
        <button type="button" className="fold" aria-expanded={row.isOpen} onClick={() => options.toggle(row)}>
          <AngleIcon />{' '}
          {t('bundle', { storage: row.storage || t('noStorage'), luns: t('luns', { n: row.count }) })}
        </button>
      )}
    </td>
  );
});
