// A node that is offline or silent is one problem, with its guests and all that follows from it.
import type { Problem } from '../../api/types';
import { guestLabel } from '../storages/names';
import { few, sentences, type Trouble } from './model';
import { t } from './texts';

export const isOffline = ({ code }: Problem) => code === 'NODE_OFFLINE';

const fatesOf = (guests: Problem['affects'] = []) =>
  (['restarted', 'waiting', 'stranded'] as const).flatMap((fate) => {
    const names = guests.filter((guest) => guest.fate === fate).map(guestLabel);
    return names.length > 0 ? t(fate, { guests: few(names), n: names.length }) : [];
  });

const offlineOf = ({ reports }: Trouble) => reports.find(isOffline)?.member;
const silentOf = ({ reports }: Trouble) => reports.find(({ code }) => code === 'NODE_UNREACHABLE')?.node;

function causeOf(trouble: Trouble, troubles: Trouble[]): Trouble {
  const node = silentOf(trouble) ?? trouble.reports[0]?.member;
  if (!node) return trouble;
  return (
    troubles.find((one) => offlineOf(one) === node) ??
    troubles.find((one) => silentOf(one) === node) ??
    trouble
  );
}

/** `affected`: the same problems with their guests, which arrive later. */
export function foldLostNodes(troubles: Trouble[], affected: Problem[] = []): Trouble[] {
  return troubles.flatMap((trouble) => {
    if (causeOf(trouble, troubles) !== trouble) return [];
    const node = offlineOf(trouble) ?? silentOf(trouble);
    if (!node) return trouble;
    const effects = troubles.filter((other) => other !== trouble && causeOf(other, troubles) === trouble);
    const fates = fatesOf(affected.find((one) => isOffline(one) && one.member === node)?.affects);
    return {
      ...trouble,
      title: fates.length > 0 ? `${trouble.title}: ${fates.join('; ')}` : trouble.title,
      detail: sentences(...effects.map(({ title }) => title !== trouble.title && title)),
      reports: [trouble, ...effects].flatMap(({ reports }) => reports),
      alarms: [trouble, ...effects].flatMap(({ alarms = [] }) => alarms),
    };
  });
}
