// The LUNs below a storage, with their paths.
import { Link } from 'wouter';
import type { StorageStatus } from '../../api/types';
import { word } from '../../i18n/words';
import { Marks } from '../../parts/state';
import { groupBy, lunName } from '../san/model';
import { lunPage, useSan } from '../san/queries';
import type { Storage } from '../storages/model';
import { t } from './texts';

type Lun = NonNullable<StorageStatus['luns']>[number];

const SHOWN = 4;

const lostOf = ({ n_active = 0, n_paths = 0 }: Lun) => Math.max(n_paths, 1) - n_active;
const worstFirst = <T extends Lun>(luns: T[]) => [...luns].sort((a, b) => lostOf(b) - lostOf(a));

export function Luns({ luns = [] }: { luns?: (Lun & { node?: string })[] }) {
  const known = useSan().data?.luns;
  return (
    <>
      {worstFirst(luns)
        .slice(0, SHOWN)
        .map((lun) => {
          const { wwid, node, n_active = 0, n_paths = 0 } = lun;
          const named = known?.find((other) => other.wwid === wwid);
          return (
            <div key={wwid} className="ways">
              <Link href={lunPage(wwid)}>LUN {named ? lunName(named) : wwid}</Link>
              <Marks of={Array.from({ length: n_paths }, (_, index) => (index < n_active ? 'ok' : 'gone'))}>
                {node && lostOf(lun) > 0 && `${node}: `}
                {n_active === 1 && n_paths === 1 ? t('onePath') : t('paths', { up: n_active, n: n_paths })}
              </Marks>
            </div>
          );
        })}
      {luns.length > SHOWN && <Link href="/san">{word('more', { n: luns.length - SHOWN })}</Link>}
    </>
  );
}

/** Each LUN as the node sees it that is worst off. */
export function LunLinks({ storage }: { storage: Storage }) {
  const seen = storage.rows.flatMap(({ node, node_reason, luns = [] }) =>
    node_reason ? [] : luns.map((lun) => ({ ...lun, node })),
  );
  return (
    <Luns
      luns={[...groupBy(worstFirst(seen), ({ wwid }) => wwid).values()].flatMap((views) => views.slice(0, 1))}
    />
  );
}
