import type { Field } from '../../parts/manage';
import { t } from './chain-texts';

/** The options of incremental backups. `chain` is the length of a chain unless the user or the job has another. */
export const chainFields = (chain: number): Field[] => [
  {
    name: 'chain',
    label: t('chain'),
    help: t('chainHelp'),
    kind: 'number',
    initial: String(chain),
    isRequired: true,
  },
  {
    name: 'compare-every',
    label: t('compareEvery'),
    help: t('compareEveryHelp'),
    kind: 'number',
    initial: '7',
    isAdvanced: true,
    when: (values) => Number(values.chain) > 1,
  },
  { name: 'compress', label: t('compress'), kind: 'flag', isAdvanced: true },
];
