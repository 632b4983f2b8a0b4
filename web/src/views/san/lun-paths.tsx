import { path } from '../../api';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { DataTable, type Column } from '../../parts/data-table';
import { QueryError } from '../../parts/feedback';
import { Marks, Named, StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { arrayPort, cellsOf, isOnSan, mostPaths, pathMarks, portRows, type Cell } from './model';
import { useLun } from './queries';
import { tellCell } from './sentences';
import { t } from './texts';
import type { Lun, LunPath, SanNode } from './types';

function PathLine({ path }: { path: LunPath }) {
  const facts = path.usable
    ? [t('active'), path.alua]
    : [t('lost'), path.state === 'running' ? path.checker : path.state];
  return (
    <div>
      <StateText state={path.usable ? 'ok' : 'gone'}>
        {arrayPort(path)}{' '}
        <span className="dim">
          {[path.dev, ...facts].filter(Boolean).join(', ')} {path.since && <Ago time={path.since} />}
        </span>
      </StateText>
    </div>
  );
}

/** Every path of one LUN, node by node. */
export function LunPaths({ lun, nodes }: { lun: Lun; nodes: SanNode[] }) {
  const { data, error } = useLun(lun.wwid);
  const paths = data ? portRows(data).flatMap((row) => row.paths) : [];
  const columns: Column<Cell>[] = [
    {
      title: word('node'),
      width: 16,
      cell: ({ node }) => (
        <Named to={path`/nodes/${node}`} name={node} what={lun.nodes[node] && size(lun.nodes[node].size)} />
      ),
    },
    {
      title: t('paths'),
      width: 22,
      cell: (cell) => <Marks of={pathMarks(cell)}>{tellCell(lun, cell, 'of')}</Marks>,
    },
    {
      title: t('arrayPort'),
      cell: ({ node }) =>
        paths.filter((path) => path.node === node).map((path) => <PathLine key={path.dev} path={path} />),
    },
  ];
  return (
    <>
      <QueryError error={error} />
      {isOnSan(lun) && mostPaths(lun) === 1 && (
        <StateText state="warning" why={t('onePathAdvice')}>
          {t('onePath')}
        </StateText>
      )}
      <DataTable
        label={t('paths')}
        columns={columns}
        rows={cellsOf(lun, nodes)}
        rowKey={({ node }) => node}
      />
    </>
  );
}
