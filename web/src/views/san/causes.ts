// Finds whose fault it is from the pattern of lost paths. Each cell that is not green ends up in a cause.
import { compareNames } from '../../i18n/format';
import { arrayPort, cellsOf, groupBy, isBad, largestSize, type Cell } from './model';
import type { Lun, LunView, NodePorts, PortLink, San } from './types';

export interface Cause {
  kind: 'dead' | 'arrayPort' | 'nodePort' | 'nodeLink' | 'link' | 'missing' | 'size' | 'fewerPaths' | 'other';
  nodes: string[];
  luns: Lun[];
  /** The node's own ports for `nodePort`, else those of the array. */
  ports: string[];
  /** A node can't use one of the LUNs at all. */
  isOutage: boolean;
  since?: number;
  /** What the first of the nodes says about the first of the LUNs. */
  view?: LunView;
}

interface Fault {
  kind: Cause['kind'];
  lun: Lun;
  cell: Cell;
  port?: string;
  since?: number;
}

type Blame = Pick<Fault, 'kind' | 'port' | 'since'>;
type Link = PortLink & { node: string };
type LostPath = NonNullable<LunView['lost']>[number];

const isDead = (link: PortLink) => link.n_active === 0;
const unique = <T>(items: T[]) => [...new Set(items)];

function blamePath(path: LostPath, own: NodePorts | undefined, linksByPort: Map<string, Link[]>): Blame {
  const { since } = path;
  const port = arrayPort(path);
  const host = `host${path.hctl?.split(':')[0] ?? ''}`;
  const adapter = own?.ports?.find(({ kind, name }) => kind === 'fc-host' && name === host);
  if (adapter && adapter.state !== 'Online') return { kind: 'nodePort', port: host, since };

  const ofHost = own?.links?.filter((link) => link.host === host) ?? [];
  const toPort = linksByPort.get(port) ?? [];
  const link =
    ofHost.find((link) => arrayPort(link) === port) ?? toPort.find((link) => link.node === own?.node);
  if (!port || !link || !isDead(link)) return { kind: 'other', since };

  const others = toPort.filter(({ node }) => node !== own?.node);
  if (others.length > 0 && toPort.every(isDead)) return { kind: 'arrayPort', port, since };
  if (others.every(isDead)) return { kind: 'link', port, since };
  // Software iSCSI has a SCSI host for each session, which is no port that one could check.
  return adapter && ofHost.every(isDead)
    ? { kind: 'nodePort', port: host, since }
    : { kind: 'nodeLink', port, since };
}

function blameCell(
  lun: Lun,
  cell: Cell,
  own: NodePorts | undefined,
  linksByPort: Map<string, Link[]>,
): Blame[] {
  const view = lun.nodes[cell.node];
  if (!view) return [{ kind: 'missing' }];
  if (Object.values(lun.nodes).every(({ n_active }) => n_active === 0))
    return [{ kind: 'dead', since: view.since }];

  const blames = (view.lost ?? []).map((path) => blamePath(path, own, linksByPort));
  if (view.n_paths < cell.expected) blames.push({ kind: 'fewerPaths' });
  if (view.size < largestSize(lun)) blames.push({ kind: 'size' });
  else if (blames.length === 0 || view.state === 'changed' || view.state === 'nomap')
    blames.push({ kind: 'other' });
  return blames;
}

/** Faults with the same key are told in one sentence. */
function keyOf({ kind, lun, cell }: Fault): string {
  switch (kind) {
    case 'dead':
    case 'arrayPort':
      return kind;
    case 'missing':
      return `${kind} ${Object.keys(lun.nodes).sort().join()}`;
    case 'size':
      return `${kind} ${lun.wwid} ${lun.nodes[cell.node]?.size ?? 0}`;
    case 'other':
      return `${kind} ${lun.nodes[cell.node]?.reason ?? ''}`;
    default:
      return `${kind} ${cell.node}`;
  }
}

function merge(faults: Fault[]): Cause[] {
  const [first] = faults;
  if (!first) return [];
  const times = unique(faults.flatMap(({ since }) => since ?? []));
  return [
    {
      kind: first.kind,
      nodes: unique(faults.map(({ cell }) => cell.node)).sort(compareNames),
      luns: unique(faults.map(({ lun }) => lun)),
      ports: unique(faults.flatMap(({ port }) => port ?? [])).sort(compareNames),
      isOutage: faults.some(({ cell }) => cell.state === 'gone'),
      since: times.length > 0 ? Math.min(...times) : undefined,
      view: first.lun.nodes[first.cell.node],
    },
  ];
}

/** Outages first, then what concerns the most LUNs. */
export function findCauses(san: San, ports: NodePorts[]): Cause[] {
  const portsByNode = new Map(ports.map((own) => [own.node, own]));
  const links = ports.flatMap(({ node, links = [] }) => links.map((link) => ({ ...link, node })));
  const linksByPort = groupBy(links, arrayPort);
  const faults = san.luns
    .filter((lun) => !lun.held)
    .flatMap((lun) =>
      cellsOf(lun, san.nodes)
        .filter(({ state }) => isBad(state))
        .flatMap((cell) =>
          blameCell(lun, cell, portsByNode.get(cell.node), linksByPort).map((blame) => ({
            ...blame,
            lun,
            cell,
          })),
        ),
    );
  return [...groupBy(faults, keyOf).values()]
    .flatMap(merge)
    .sort((a, b) => Number(b.isOutage) - Number(a.isOutage) || b.luns.length - a.luns.length);
}
