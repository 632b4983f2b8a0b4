import { size } from '../../i18n/format';
import { Warnings } from '../../parts/outcome';
import { t } from './chain-texts';

/** The result of the task that frees a volume. Only a backup whose layers stay has one. */
type Removal = { kept?: number; warning?: string } | null | undefined;

export function tellRemoval(result: Removal) {
  const { kept, warning } = result ?? {};
  if (!kept && !warning) return undefined;
  return (
    <>
      {!!kept && <p>{t('kept', { size: size(kept) })}</p>}
      <Warnings of={warning ? [warning] : []} />
    </>
  );
}
