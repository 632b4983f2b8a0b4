import type { Schema } from '../../api/types';

export type TaskRow = Schema<'Task'>;
export type TaskStatus = Schema<'TaskStatus'>;
export type Task = TaskRow | TaskStatus;
export type LogLine = Schema<'LogLine'>;
