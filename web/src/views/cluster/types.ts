import type { Answer, Schema } from '../../api/types';

export type { StorageStatus as StorageRow } from '../../api/types';
export type Finding = Schema<'DoctorFinding'>;
export type Lock = Schema<'Lock'>;
export type Workers = Schema<'Workers'>;
export type Conflict = Answer<'/cluster/conflicts'>[number];
export type Migration = Schema<'OpenMigration'>;
