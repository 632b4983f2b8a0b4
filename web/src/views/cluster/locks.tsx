import { useApi } from '../../api';
import { duration } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { DataTable, type Column } from '../../parts/data-table';
import { Loaded } from '../../parts/feedback';
import { Named } from '../../parts/state';
import { useNow } from '../../parts/time';
import { t } from './texts';
import type { Lock } from './types';

const Elapsed = ({ since }: { since: number }) => <time>{duration(useNow() - since)}</time>;

export function Locks() {
  const query = useApi<Lock[]>('/cluster/locks');
  const columns: Column<Lock>[] = [
    { title: t('lock'), cell: ({ name, reason }) => <Named name={name} what={reasonText(reason)} /> },
    { title: word('node'), cell: ({ node }) => node ?? t('foreign') },
    {
      title: t('heldFor'),
      cell: ({ held_for }) =>
        held_for !== undefined && <Elapsed since={query.dataUpdatedAt / 1000 - held_for} />,
    },
    { title: t('waiting'), wideOnly: true, cell: ({ waiting }) => waiting || word('none') },
  ];
  return (
    <Loaded query={query}>
      {(rows) => (
        <DataTable
          label={t('locks')}
          columns={columns}
          rows={rows}
          rowKey={({ name, node }) => [name, node].join()}
          empty={<p className="dim">{t('noLocks')}</p>}
        />
      )}
    </Loaded>
  );
}
