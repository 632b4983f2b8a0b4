// openapi.ts is generated from the daemon's OpenAPI document by `make web-types`.
import type { components, paths } from './openapi';

export type Schema<Name extends keyof components['schemas']> = components['schemas'][Name];

/** The `data` of a route's answer. */
export type Answer<
  Path extends keyof paths,
  Method extends keyof paths[Path] = 'get',
> = paths[Path][Method] extends {
  responses: { 200: { content: { 'application/json': { data: infer Data } } } };
}
  ? Data
  : never;

export type ClusterStatusRow = Answer<'/cluster/status'>[number];
export type Realm = Answer<'/access/domains'>[number];
export type LunList = Answer<'/cluster/luns'>;
export type AddCheck = Schema<'Verdict'>;
export type ErrorObjects = Schema<'ErrorObjects'>;
export type Definition = Schema<'StorageDefinition'>;
export type Forecast = Schema<'Forecast'>;
export type FormEntry = Schema<'FormField'>;
export type Guest = Schema<'Guest'>;
export type HealthFinding = Schema<'HealthFinding'>;
export type Holder = Schema<'Holder'>;
export type NodeCheck = Schema<'NodeVerdict'>;
export type NodeRow = Schema<'Node'>;
export type PartialUpload = Schema<'PartialUpload'>;
export type Problem = Schema<'DoctorFinding'>;
export type RemovalPreview = Schema<'StorageRemains'>;
export type Revision = Schema<'StorageRevision'>;
export type Sample = Schema<'HistoryPoint'>;
export type Snapshot = Schema<'Snapshot'>;
export type StorageGuests = Answer<'/storage/{storage}/guests'>;
export type StorageStatus = Schema<'ClusterStorage'>;
export type StorageType = Schema<'StorageType'>;
export type TaskStatus = Schema<'TaskStatus'>;
export type Ticket = Schema<'Login'>;
export type Alarm = Answer<'/cluster/alarms'>[number];
export type UnfinishedUpload = Schema<'UnfinishedUpload'>;
export type VolumeUse = Schema<'VolumeUse'>;
export type Volume = Schema<'Volume'>;
