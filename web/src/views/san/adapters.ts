// A node's own ends of the SAN: Fibre Channel ports and iSCSI initiators.
import type { State } from '../../parts/state';
import { groupBy, portName } from './model';
import { t } from './texts';
import type { NodePorts, PortLink } from './types';

export interface Adapter {
  node: string;
  name: string;
  /** What the array's administrator needs: the WWPN or IQN. */
  address?: string;
  state: State;
  status: string;
  links: PortLink[];
}

export const shareState = (up: number, all: number): State =>
  up === all ? 'ok' : up > 0 ? 'warning' : 'gone';

export function adaptersOf({ node, error, ports = [], links = [] }: NodePorts): Adapter[] {
  const adapters = ports
    .filter(({ kind }) => kind === 'fc-host')
    .map(({ name = '', wwpn, state, speed }): Adapter => ({
      node,
      name,
      address: wwpn && portName(wwpn),
      state: state === 'Online' ? 'ok' : 'gone',
      status: [state, state === 'Online' && speed].filter(Boolean).join(', '),
      links: links.filter(({ host }) => host === name),
    }));
  const sessions = ports.filter(({ kind }) => kind === 'iscsi-session');
  for (const [address, own] of groupBy(sessions, ({ initiator }) => initiator ?? '')) {
    const up = own.filter(({ state }) => state === 'LOGGED_IN').length;
    adapters.push({
      node,
      name: 'iSCSI',
      address,
      state: shareState(up, own.length),
      status: t('sessions', { n: up, all: own.length }),
      links: links.filter(({ initiator }) => initiator === address),
    });
  }
  return adapters.length > 0
    ? adapters
    : [{ node, name: '', state: 'off', status: error ?? t('noPorts'), links }];
}
