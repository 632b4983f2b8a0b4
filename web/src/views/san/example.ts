// Builds the answers of a SAN for tests: two adapters on each node, each of which reaches two array ports.
import type { Lun, NodePorts, San } from './types';

export interface Route {
  node: string;
  lun: number;
  host: number;
  target: string;
}

interface Shape {
  nodes?: number;
  luns?: number;
  transport?: 'fc' | 'iscsi';
  isLost?: (route: Route) => boolean;
}

export const TIB = 2 ** 40;
export const FIRST_LOSS = Math.round(Date.now() / 1000) - 3600;
const TARGETS = ['a1', 'a2', 'b1', 'b2'];
const upTo = (count: number) => Array.from({ length: count }, (_, index) => index + 1);

export function exampleSan({ nodes = 3, luns = 3, transport = 'fc', isLost = () => false }: Shape = {}) {
  const names = upTo(nodes).map((n) => `hv${String(n).padStart(2, '0')}`);
  const links = TARGETS.map((target, index) => ({
    target,
    host: 1 + (transport === 'fc' ? Math.floor(index / 2) : index),
  }));

  function viewOf(node: string, lun: number) {
    const lost = links
      .filter((link) => isLost({ ...link, node, lun }))
      .map(({ host, target }) => ({
        dev: 'sda',
        hctl: `${host}:0:0:${lun}`,
        target,
        since: FIRST_LOSS + lun - 1,
      }));
    return {
      state: lost.length > 0 ? 'degraded' : 'ok',
      size: TIB,
      n_paths: 4,
      n_active: 4 - lost.length,
      lost,
    };
  }
  const san: San = {
    nodes: names.map((node) => ({ node, online: 1 })),
    removals: [],
    luns: upTo(luns).map((n): Lun => ({
      wwid: `36005076${String(n).padStart(25, '0')}`,
      name: `db-${n}`,
      size: TIB,
      transport,
      content: 'none',
      state: 'ok',
      findings: [],
      nodes: Object.fromEntries(names.map((node) => [node, viewOf(node, n)])),
    })),
  };
  const ports = names.map((node): NodePorts => ({
    node,
    online: 1,
    ports:
      transport === 'fc' ? upTo(2).map((n) => ({ kind: 'fc-host', name: `host${n}`, state: 'Online' })) : [],
    links: links.map(({ host, target }) => ({
      host: `host${host}`,
      target,
      n_paths: luns,
      n_active: upTo(luns).filter((lun) => !isLost({ node, lun, host, target })).length,
    })),
  }));

  function lun(n: number): Lun {
    const found = san.luns[n - 1];
    if (!found) throw new Error(`no LUN ${n}`);
    return found;
  }
  return { san, ports, lun };
}
