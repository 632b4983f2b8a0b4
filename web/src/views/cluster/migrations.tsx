import { useState } from 'react';
import { request, useApi, useObstacle } from '../../api';
import { dateTime } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { DataTable, type Column } from '../../parts/data-table';
import { Dialog } from '../../parts/dialog';
import { Loaded } from '../../parts/feedback';
import { Named, StateText } from '../../parts/state';
import { t } from './texts';
import type { Migration } from './types';

interface Decision {
  op: 'commit' | 'abort';
  migration: Migration;
}

const columns = (): Column<Migration>[] => [
  {
    title: t('guest'),
    width: 32,
    cell: ({ vmid, guest, volume }) => <Named name={[vmid, guest?.name].join(' ')} what={volume} />,
  },
  { title: t('from'), cell: ({ source }) => source },
  { title: t('to'), cell: ({ target }) => target },
  {
    title: word('state'),
    cell: ({ state, reason }) => (
      <StateText state={state === 'damaged' ? 'failed' : 'running'} why={reasonText(reason)}>
        {t(state)}
      </StateText>
    ),
  },
  { title: t('expires'), wideOnly: true, cell: ({ expires }) => expires && <time>{dateTime(expires)}</time> },
];

function Decide({ op, migration: { volume, source, target }, onClose }: Decision & { onClose: () => void }) {
  const [keeper, loser] = op === 'commit' ? [target, source] : [source, target];
  return (
    <Dialog
      title={t(`${op}Title`)}
      verb={t(`${op}Title`)}
      danger
      onClose={onClose}
      command={['pvesm', 'migrate', op, volume]}
      run={() => request('POST', '/cluster/migrate', { op, volume, target })}
    >
      <p>{t('outcome', { keeper, loser, volume })}</p>
    </Dialog>
  );
}

export function Migrations() {
  const query = useApi<Migration[]>('/cluster/migrate');
  const obstacle = useObstacle();
  const [decision, setDecision] = useState<Decision>();
  const actions = (migration: Migration) =>
    (['commit', 'abort'] as const).map((op) => ({
      label: `${t(op)}…`,
      obstacle:
        obstacle({ privilege: 'Datastore.Allocate', path: `/storage/${migration.volume.split(':')[0]}` }) ??
        reasonText(migration.reason),
      run: () => setDecision({ op, migration }),
    }));
  return (
    <>
      <Loaded query={query}>
        {(rows) => (
          <DataTable
            label={t('migrations')}
            columns={columns()}
            rows={rows}
            rowKey={({ volume }) => volume}
            actions={actions}
            empty={<p className="dim">{t('noMigrations')}</p>}
          />
        )}
      </Loaded>
      {decision && <Decide {...decision} onClose={() => setDecision(undefined)} />}
    </>
  );
}
