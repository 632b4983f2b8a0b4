import { useQuery } from '@tanstack/react-query';
import type { ComponentProps } from 'react';
import { navigate } from 'wouter/use-browser-location';
import { path, request } from '../../api';
import type { RemovalPreview, StorageGuests } from '../../api/types';
import { list, size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { Dialog } from '../../parts/dialog';
import { Loaded } from '../../parts/feedback';
import { StateText } from '../../parts/state';
import { t } from './dialog-texts';
import { guestLabel } from './names';

const GuestsWarning = ({ guests }: { guests: StorageGuests }) =>
  guests.length > 0 && (
    <StateText state="warning">{t('guestsLoseAccess', { guests: list(guests.map(guestLabel)) })}</StateText>
  );

const WhatStays = ({ volumes, size: bytes, guests, unknown }: RemovalPreview) => (
  <>
    {volumes > 0 && <p>{t('volumesStay', { n: volumes, size: size(bytes) })}</p>}
    <GuestsWarning guests={guests} />
    {unknown.map(({ node, reason, reason_msg }) => (
      <StateText key={node} state="warning" why={reasonText(reason, reason_msg)}>
        {t('notCounted', { node })}
      </StateText>
    ))}
  </>
);

export function RemoveStorage({ id, onClose }: { id: string; onClose: () => void }) {
  const route = path`/storage/${id}`;
  const verb = word('removeNamed', { name: id });
  const preview = useQuery({
    queryKey: ['removal', id],
    queryFn: ({ signal }) => request<RemovalPreview>('DELETE', route, { 'dry-run': true }, signal),
    gcTime: 0,
  });

  async function remove() {
    const page = location.pathname;
    const answer = await request('DELETE', route);
    if (page !== '/storage' && page === location.pathname) navigate('/storage');
    return answer;
  }

  return (
    <Dialog
      title={`${verb}?`}
      verb={verb}
      danger
      run={remove}
      onClose={onClose}
      command={['pvesm', 'remove', id]}
    >
      <p>{t('onlyDefinition')}</p>
      <Loaded query={preview}>{(data) => <WhatStays {...data} />}</Loaded>
    </Dialog>
  );
}

interface WithdrawProps extends Pick<ComponentProps<typeof Dialog>, 'run' | 'onClose' | 'command'> {
  id: string;
  /** The nodes that keep the storage; none if it is disabled. */
  nodes?: string[];
}

/** Asks before a storage is disabled or restricted to some nodes. */
export function WithdrawStorage({ id, nodes, ...props }: WithdrawProps) {
  const verb = nodes ? t('restrictNamed', { id, nodes: list(nodes) }) : t('disableNamed', { id });
  const guests = useQuery({
    queryKey: ['withdrawal', id],
    queryFn: ({ signal }) => request<StorageGuests>('GET', path`/storage/${id}/guests`, {}, signal),
    gcTime: 0,
  });
  return (
    <Dialog
      {...props}
      title={`${verb}?`}
      verb={verb}
      danger
      obstacle={guests.isPending ? word('loading') : undefined}
    >
      <p>{t('dataStays')}</p>
      <Loaded query={guests}>
        {(all) => <GuestsWarning guests={all.filter(({ node }) => !nodes?.includes(node))} />}
      </Loaded>
    </Dialog>
  );
}
