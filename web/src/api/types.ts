import type { Message } from '../i18n/reasons';

export interface Ticket {
  username: string;
  ticket?: string;
  CSRFPreventionToken?: string;
  NeedTFA?: number;
}
export interface Realm {
  realm: string;
  type: string;
  comment?: string;
  default?: number;
}
export interface TaskStatus {
  status: string;
  seq?: number;
  exitstatus?: string;
  exitstatus_msg?: Message;
  result?: unknown;
}
export type ClusterStatusRow =
  | { type: 'cluster'; name: string; quorate: number }
  | { type: 'node'; name: string; online: number; local: number; ip?: string };
export interface NodeRow {
  node: string;
  status: string;
}
export interface Guest {
  vmid: number;
  name?: string;
  node: string;
}
export interface Definition {
  storage: string;
  type: string;
  content?: string;
  nodes?: string;
  disable?: number;
  [property: string]: unknown;
}
export interface StorageStatus {
  node: string;
  storage: string;
  type: string;
  content?: string;
  shared: number;
  active: number;
  state:
    'active' | 'degraded' | 'inactive' | 'disabled' | 'unresponsive' | 'unsupported' | 'broken' | 'unknown';
  total?: number;
  used?: number;
  avail?: number;
  age?: number;
  since?: number;
  reason?: string;
  reason_msg?: Message;
  node_reason?: string;
  node_reason_msg?: Message;
  node_since?: number;
  identity?: string;
  identity_reason?: string;
  identity_reason_msg?: Message;
  last?: { total: number; used: number; time: number };
  affects?: Guest[];
}
export interface RemovalPreview {
  volumes: number;
  size: number;
  guests: Guest[];
  unknown: { node: string; reason: string; reason_msg?: Message }[];
}
export interface Holder {
  node?: string;
  what: string;
  since?: number;
}
export interface Volume {
  volid: string;
  content: string;
  format: string;
  size?: number;
  used?: number;
  vmid?: number;
  ctime?: number;
  parent?: string;
  notes?: string;
  protected?: number;
  guest?: Guest;
  orphan?: number;
  holders?: Holder[];
  snapshots?: number;
}
export interface LunList {
  luns: { wwid: string; alias?: string }[];
}
export interface Property {
  name: string;
  type: string;
  required: number;
  fixed: number;
  secret: number;
  description?: string;
  default?: string;
  values?: string[];
}
export interface FormEntry {
  property: string;
  scan?: { kind: string; column: string; params: Record<string, string> };
}
export interface StorageType {
  type: string;
  summary: string;
  plugin: number;
  naming: string;
  sharing: string;
  contents: string[];
  'default-contents': string[];
  formats: string[];
  'default-format': string;
  properties: Property[];
  form: FormEntry[];
  operations?: string[];
  scan?: { params: Property[] };
  features?: { format: string; base: boolean; current: string[]; snap: string[] }[];
}
export interface NodeCheck {
  node: string;
  ok: number;
  offline?: number;
  reason?: string;
  reason_msg?: Message;
  fix?: string;
  fix_msg?: Message;
  warning?: string;
  warning_msg?: Message;
  tried?: 'write' | 'read' | 'config';
  ms?: number;
  total?: number;
  avail?: number;
}
export interface AddCheck {
  ok: number;
  errors: Record<string, string>;
  errors_msg: Record<string, Message>;
  shared?: number;
  nodes: NodeCheck[];
}
export interface Revision {
  revision: string;
  config: Definition;
  user?: string;
  time?: number;
}
export interface Sample {
  time: number;
  used?: number;
  latency?: number;
}
export interface Forecast {
  growth?: number;
  span?: number;
  full?: number;
}
export interface Snapshot {
  name: string;
  parent?: string;
  ctime?: number;
}
export interface PartialUpload {
  offset: number;
  piece: number;
}
export interface HealthFinding {
  severity: string;
  summary: string;
  summary_msg?: Message;
  action?: string;
  action_msg?: Message;
}
