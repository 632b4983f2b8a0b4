import { dateTime, now } from '../../i18n/format';
import type { Column } from '../../parts/data-table';
import type { Field } from '../../parts/manage';
import { StateText } from '../../parts/state';
import { t } from './texts';

export const hasExpired = ({ expire }: { expire: number }) => expire > 0 && expire < now();

export const expiryField = (): Field => ({
  name: 'expire',
  label: t('expires'),
  kind: 'date',
  doubt: (time) => (hasExpired({ expire: Number(time) }) ? t('dayHasPassed') : undefined),
});

export const expiryColumn = (): Column<{ expire: number }> => ({
  title: t('expires'),
  wideOnly: true,
  cell: ({ expire }) =>
    hasExpired({ expire }) ? (
      <StateText state="off" why={dateTime(expire)}>
        {t('expired')}
      </StateText>
    ) : expire ? (
      dateTime(expire)
    ) : (
      <span className="dim">{t('never')}</span>
    ),
});
