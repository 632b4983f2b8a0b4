import { useQueries } from '@tanstack/react-query';
import { path, useCluster } from '../../api';
import { apiQuery } from '../../api/queries';
import type { Schema } from '../../api/types';
import { guestLabel } from '../storages/names';

export type Guest = Schema<'NodeGuest'>;

/** No event tells that a guest was defined, started or stopped. */
export const POLL_MS = 10_000;

export const labelOf = (guest: Guest) => guestLabel(guest) || guest.id;

/** Each node is asked by itself, so that a slow one delays only its own guests. */
export function useGuests() {
  const { nodes } = useCluster();
  const online = nodes.filter(({ online }) => online);
  const answers = useQueries({
    queries: online.map(({ name }) => ({
      ...apiQuery<Guest[]>(path`/nodes/${name}/guests`, { depth: 'visible', layers: false }),
      refetchInterval: POLL_MS,
    })),
  });
  const guests = answers.flatMap(({ data, error }) => (error ? [] : (data ?? [])));
  const isLoading = guests.length === 0 && (nodes.length === 0 || answers.some(({ isPending }) => isPending));
  return {
    guests: isLoading ? undefined : guests,
    /** A hung libvirtd delays the answer by minutes. */
    pending: online.filter((_, index) => answers[index]?.isPending),
    /** The nodes whose guests are not among them. */
    missing: nodes
      .map((node) => ({ ...node, error: answers[online.indexOf(node)]?.error }))
      .filter(({ online, error }) => !online || error),
  };
}

/** Where its privileges are given. */
export const aclPathOf = ({ id }: Guest) => (/^[\w.-]+$/.test(id) ? `/vms/${id}` : '/vms');

export const guestAddress = ({ id, node }: Pick<Guest, 'id' | 'node'>) => path`/guests/${id}?node=${node}`;
