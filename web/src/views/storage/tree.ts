import type { Snapshot } from '../../api/types';

/** Each snapshot followed by its descendants. One whose parent is not listed is a root. */
export function flattenTree(snapshots: Snapshot[]): { snapshot: Snapshot; depth: number }[] {
  const depths = new Map<Snapshot, number>();
  function visit(snapshot: Snapshot, depth: number) {
    if (depths.has(snapshot)) return;
    depths.set(snapshot, depth);
    for (const child of snapshots) if (child.parent === snapshot.name) visit(child, depth + 1);
  }
  const roots = snapshots.filter(({ parent }) => !snapshots.some(({ name }) => name === parent));
  // Names in a qcow2 image need not be unique, which can make a cycle without a root.
  for (const snapshot of [...roots, ...snapshots]) visit(snapshot, 0);
  return [...depths].map(([snapshot, depth]) => ({ snapshot, depth }));
}

/** Stands for the volume itself. No snapshot has an empty name. */
export const NOW = '';

/** Only a thin disk tells which snapshot it is based on. Others follow the newest one. */
export function withNow(snapshots: Snapshot[], tellsCurrent: boolean): Snapshot[] {
  const base = tellsCurrent ? snapshots.find(({ current }) => current) : snapshots.at(-1);
  return snapshots.length > 0 ? [...snapshots, { name: NOW, parent: base?.name }] : [];
}
