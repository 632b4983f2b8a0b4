import type { Schema } from '../../api/types';

export type { Definition, StorageStatus as StorageRow } from '../../api/types';
export type Health = Schema<'CephHealth'>;
export type Check = Schema<'CephCheck'>;
export type Pool = Schema<'CephPool'>;

/** With members of Ceph's own answer that the OpenAPI document leaves open. */
export type Status = Schema<'CephStatus'> & {
  monmap: { mons: unknown[] };
  pgmap: { degraded_ratio?: number };
};

export interface Evidence extends Record<
  'objects' | 'looked-at' | 'rbd' | 'cephfs' | 'rgw' | 'other',
  number
> {
  pool: string;
  'other-example'?: string;
  application?: string;
  because: string;
}

export interface RepairResult {
  repairs: { steps: (Evidence | string)[] }[];
}
