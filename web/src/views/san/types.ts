import type { Schema } from '../../api/types';

export type San = Schema<'LunSummary'>;
export type SanNode = Schema<'LunNode'>;
export type Lun = San['luns'][number] & { end?: string };
export type LunView = Schema<'LunCell'>;
export type LunDetail = Schema<'ClusterLun'>;
export type LunPath = Schema<'LunPath'>;
export type NodePorts = Schema<'NodePorts'>;
export type PortLink = Schema<'PortLink'>;
