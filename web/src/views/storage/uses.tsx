// Which guests have a volume. All nodes are asked for this, so it arrives apart from the list.
import { useMemo } from 'react';
import { useApi } from '../../api';
import type { Volume, VolumeUse } from '../../api/types';
import { word } from '../../i18n/words';
import { StateText } from '../../parts/state';
import { groupBy } from '../san/model';
import { useAwayNode } from '../storages/away';
import { guestLabel } from '../storages/names';
import { isDiskContent, type Site } from './site';
import { t } from './texts';

/** A guest starts and stops without an event. */
const POLL_MS = 10_000;

/** `of` gives the most pressing use first, and undefined while they are not known. */
export function useUses({ route, isWorking, storage }: Site) {
  const away = useAwayNode(storage);
  const { data, error } = useApi<VolumeUse[]>(
    `${route}/uses`,
    {},
    { enabled: isWorking, refetchInterval: POLL_MS },
  );
  return useMemo(() => {
    const byVolume =
      data && !error
        ? groupBy(
            [...data].sort((a, b) => b.open - a.open || b.current - a.current),
            ({ volid }) => volid,
          )
        : undefined;
    const loose = data?.filter((use) => use.loose && use.current && use.role === 'disk') ?? [];
    return { error, away, loose, of: ({ volid }: Volume) => byVolume && (byVolume.get(volid) ?? []) };
  }, [data, error, away]);
}

export type Uses = ReturnType<typeof useUses>;

const guestOf = ({ guest, name }: VolumeUse) =>
  (name && name !== guest ? `${guest} ${name}` : guest) ?? t('hiddenGuest');
const slotOf = ({ slot, section }: VolumeUse) => (section ? `${slot} (${section})` : slot);

/** "scsi0 of 117 build" */
export const tellUse = (use: VolumeUse) => t('slotOf', { slot: slotOf(use), guest: guestOf(use) });

/** The guests that have it, or else the one that its name suggests. */
export const ownerOf = (volume: Volume, uses: Uses) =>
  [
    ...new Set(
      uses
        .of(volume)
        ?.filter(({ guest }) => guest)
        .map(guestOf),
    ),
  ].join(', ') || guestLabel(volume.guest ?? volume);

export function whyBusy(volume: Volume, uses: Uses): string | undefined {
  const use = uses.of(volume)?.find(({ open }) => open);
  return use && t(use.state === 'running' ? 'stopFirst' : 'mayRun', { guest: guestOf(use), node: use.node });
}

export const whyUnsure = (volume: Volume, { away, of }: Uses) =>
  away && isDiskContent(volume.content) && !of(volume)?.length ? t('mayBeUsed', { node: away }) : undefined;

export const whyOpen = (volume: Volume, uses: Uses) =>
  whyBusy(volume, uses) ??
  (volume.holders?.[0] && t('isOpen', { node: volume.holders[0].node })) ??
  whyUnsure(volume, uses);

export function whyKept(volume: Volume, uses: Uses): string | undefined {
  const use = uses.of(volume)?.[0];
  if (volume.protected) return t('isProtected');
  return use ? t('detachFirst', { use: tellUse(use) }) : whyOpen(volume, uses);
}

const whyUnknown = (volume: Volume, uses: Uses) =>
  uses.of(volume) ? undefined : (uses.error?.message ?? word('loading'));

/** A snapshot that a guest's configuration lists can't be removed or rolled back for one disk alone. */
export function whySnapshotStays(volume: Volume, uses: Uses, name: string): string | undefined {
  const use = uses.of(volume)?.find(({ section, role }) => section === name && role !== 'backing');
  return use ? t('guestsSnapshot', { guest: guestOf(use) }) : whyUnknown(volume, uses);
}

/** The owner's privileges apply to a disk, and removing the owner can delete it. */
export function whyOwnerStays(volume: Volume, uses: Uses, vmid: number): string | undefined {
  if (vmid === volume.vmid) return undefined;
  const use = uses.of(volume)?.find(({ guest }) => guest !== String(vmid));
  return use ? t('detachFirst', { use: tellUse(use) }) : whyUnknown(volume, uses);
}

export function UseCell({ volume, uses }: { volume: Volume; uses: Uses }) {
  const all = uses.of(volume);
  const use = all?.[0];
  const holder = volume.holders?.[0]?.node;
  if (!use && holder) return t('isOpen', { node: holder });
  if (whyUnsure(volume, uses)) return <span className="dim">{t('unknownOn', { node: uses.away })}</span>;
  if (!all)
    return (
      <span className="dim" title={uses.error?.message}>
        {uses.error ? word('unknown') : '…'}
      </span>
    );
  if (!use || use.role === 'unused')
    return isDiskContent(volume.content) && <span className="dim">{t('unused')}</span>;
  if (use.current && use['io-error'])
    return (
      <StateText state="failed">
        {use.slot}, {t('guest-paused', { node: use.node })}
      </StateText>
    );
  if (!use.current) return <span className="dim">{slotOf(use)}</span>;
  return (
    <StateText state={({ running: 'ok', stopped: 'pending', unknown: 'off' } as const)[use.state]}>
      {use.slot}, {t(`guest-${use.state}`, { node: use.node })}
    </StateText>
  );
}
