import type { Schema } from '../../api/types';

export type Setup = Schema<'LunSetup'>;
export type SetupCheck = Schema<'Verdict'>;
