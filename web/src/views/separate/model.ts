import type { Schema } from '../../api/types';
import type { State } from '../../parts/state';

export type Separation = Schema<'Separation'>;
export type Plan = Schema<'SeparatePlan'>;
export type Phase = Schema<'SeparatePhase'>;
export type Step = Schema<'SeparateStep'>;
export type Trial = Separation['proof'][number];

export const STAGES = ['plan', 'prepare', 'move', 'detach', 'verify', 'isolate'] as const;

export interface Stage {
  name: (typeof STAGES)[number];
  state: Extract<State, 'ok' | 'failed' | 'running' | 'pending'>;
  steps: Step[];
}

function stateOf(steps: Step[], isRunning: boolean): Stage['state'] {
  if (steps.some(({ state }) => state === 'running')) return isRunning ? 'running' : 'failed';
  if (steps.some(({ state }) => state === 'failed')) return 'failed';
  return steps.every(({ state }) => state === 'done') ? 'ok' : 'pending';
}

/** The journal's steps, grouped by the command that runs them. A crash leaves its step marked as running. */
export const stagesOf = (separation: Pick<Separation, 'steps' | 'state'>): Stage[] =>
  STAGES.map((name) => {
    const steps = separation.steps.filter((step) => (step.name === 'check' ? 'plan' : step.phase) === name);
    return { name, steps, state: stateOf(steps, separation.state === 'running') };
  });
