// A node that is offline is one problem, with its guests and all that follows from it.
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

/** `affected`: the same problems with their guests, which arrive later. */
export function foldLostNodes(troubles: Trouble[], affected: Problem[] = []): Trouble[] {
  const lostOf = ({ reports }: Trouble) => reports.find(isOffline)?.member;
  const lost = troubles.flatMap((trouble) => lostOf(trouble) ?? []);
  const isAbout = ({ reports }: Trouble, node: string) => reports[0]?.member === node;
  return troubles.flatMap((trouble) => {
    const node = lostOf(trouble);
    if (!node) return lost.some((name) => isAbout(trouble, name)) ? [] : trouble;
    const effects = troubles.filter((other) => other !== trouble && isAbout(other, node));
    const fates = fatesOf(affected.find((one) => isOffline(one) && one.member === node)?.affects);
    return {
      ...trouble,
      title: fates.length > 0 ? `${trouble.title}: ${fates.join('; ')}` : trouble.title,
      detail: sentences(...effects.map(({ title }) => title)),
      alarms: [trouble, ...effects].flatMap(({ alarms = [] }) => alarms),
    };
  });
}
