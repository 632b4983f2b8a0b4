import { list, percent, sizeOf } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import type { Issue } from '../../parts/issues';
import { Since } from '../../parts/time';
import type { Storage } from './model';
import { guestLabel } from './names';
import { t } from './texts';

const few = (names: string[]) =>
  names.length > 5 ? `${names.slice(0, 5).join(', ')} (+${names.length - 5})` : list(names);

function effectOnGuests({ troubled }: Storage): string {
  if (!troubled.some((row) => row.affects)) return '';
  const guests = [...new Set(troubled.flatMap((row) => row.affects?.map(guestLabel) ?? []))];
  return guests.length > 0 ? t('affects', { guests: few(guests) }) : t('affectsNobody');
}

/** What is wrong with a storage, why, since when, and who suffers. */
export function issueOf(storage: Storage): Issue | undefined {
  const { id, attention, condition, troubled, working, usage, problems } = storage;
  if (!attention) return undefined;
  const [worst] = problems;
  if (troubled.length === 0 && worst && worst.code !== 'STORAGE_FULL') {
    return {
      key: id,
      state: attention,
      title: `${id}: ${reasonText(worst.summary, worst.summary_msg)}`,
      detail: reasonText(worst.action, worst.action_msg),
    };
  }
  const isOnlyFull =
    condition.state === 'warning' && worst && problems.every(({ code }) => code === 'STORAGE_FULL');
  if ((troubled.length === 0 || isOnlyFull) && usage) {
    const title = t('isFull', { id, percent: percent(usage.used / usage.total) });
    return {
      key: id,
      state: attention,
      title,
      detail: t('used', { space: sizeOf(usage.used, usage.total) }),
    };
  }
  const isPartial = working.some((row) => !troubled.includes(row));
  const name = isPartial ? t('onNodes', { id, nodes: few(troubled.map((row) => row.node)) }) : id;
  const problem =
    condition.state === 'warning'
      ? 'isDegraded'
      : troubled[0]?.state === 'unresponsive'
        ? 'isSilent'
        : 'isUnusable';
  return {
    key: id,
    state: attention,
    title: (
      <>
        {t(problem, { name })}
        {condition.since && (
          <span className="since">
            {' '}
            <Since time={condition.since} />
          </span>
        )}
      </>
    ),
    detail: (
      <>
        {condition.why ?? condition.label}. {effectOnGuests(storage)}
      </>
    ),
  };
}
