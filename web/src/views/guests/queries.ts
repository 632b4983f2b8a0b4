import { path, useApi } from '../../api';
import type { Schema } from '../../api/types';
import { guestLabel } from '../storages/names';

export type Guest = Schema<'ClusterGuest'>;

/** Not each start, stop or pause of a guest comes with an event. */
export const POLL_MS = 10_000;
/** Nor does the answer of a node that was slow. */
const RETRY_MS = 2000;

export const labelOf = (guest: Schema<'NodeGuest'>) => guestLabel(guest) || guest.id;

const isPassing = ({ guests, unasked }: Schema<'ClusterGuests'>) =>
  unasked.some(({ online }) => online) ||
  guests.some(({ status }) => ['migrating', 'restarting'].includes(status));

export function useGuests() {
  const { data, error } = useApi<Schema<'ClusterGuests'>>(
    '/cluster/guests',
    {},
    { refetchInterval: ({ state }) => (state.data && isPassing(state.data) ? RETRY_MS : POLL_MS) },
  );
  return { guests: data?.guests, unasked: data?.unasked ?? [], error };
}

/** Where its privileges are given. */
export const aclPathOf = ({ id }: Guest) => (/^[\w.-]+$/.test(id) ? `/vms/${id}` : '/vms');

export const guestAddress = ({ id, node }: Pick<Guest, 'id' | 'node'>) => path`/guests/${id}?node=${node}`;
