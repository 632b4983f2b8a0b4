import { useState } from 'react';
import { word } from '../../i18n/words';
import { QueryError } from '../../parts/feedback';
import { useQueryParam } from '../../parts/query';
import { Button } from '../../pf';
import { useLunActions } from './lun-actions';
import { MatrixGrid } from './matrix-grid';
import { FEW_NODES } from './matrix-row';
import { isBad, portRows } from './model';
import { useLun } from './queries';
import { FEW_LUNS, layOut, ranksOf, sortLuns, type LunRow, type Ranks, type Row } from './rows';
import type { SanNode } from './types';

/** `?open=none`: the user has closed the LUN that opens by itself. */
const NONE = 'none';

/** LUNs downwards, nodes across. While the pointer or the focus is in it, cells change but rows stay in place. */
export function Matrix({ luns, nodes }: { luns: LunRow[]; nodes: SanNode[] }) {
  const [held, setHeld] = useState<Ranks>();
  const [bundles, setBundles] = useState<string[]>([]);
  const [open, setOpen] = useQueryParam('open');
  const { actionsOf, feedback } = useLunActions();
  const sorted = sortLuns(luns, held);
  const isOutdated = held && luns.some(({ key, rank }) => held.get(key) !== rank);
  const isDense = luns.length > FEW_LUNS || nodes.length > FEW_NODES;
  const openWwid = sorted.find(({ key, rank }) => (open ? key === open : !isDense && isBad(rank)))?.key;
  const detail = useLun(openWwid);
  const rows = layOut(sorted, { wwid: openWwid, ports: detail.data ? portRows(detail.data) : [], bundles });

  function toggle(row: Row) {
    if (row.kind === 'lun') setOpen(row.key === openWwid ? NONE : row.key);
    if (row.kind === 'bundle')
      setBundles(row.isOpen ? bundles.filter((id) => id !== row.storage) : [...bundles, row.storage]);
  }
  const hold = () => setHeld(held ?? ranksOf(luns));
  const release = () => setHeld(undefined);

  return (
    <>
      {feedback}
      <QueryError error={detail.error} />
      <div
        className="matrix-box"
        onPointerMove={hold}
        onFocus={hold}
        onPointerLeave={({ currentTarget }) => currentTarget.matches(':focus-within') || release()}
        onBlur={({ currentTarget, relatedTarget }) =>
          currentTarget.matches(':hover') || currentTarget.contains(relatedTarget) || release()
        }
      >
        {isOutdated && (
          <Button className="sort-again" variant="link" isInline onClick={release}>
            {word('sortAgain')}
          </Button>
        )}
        <MatrixGrid rows={rows} options={{ nodes, openWwid, toggle, actionsOf }} isDense={isDense} />
      </div>
    </>
  );
}
