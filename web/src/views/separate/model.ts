import type { Schema } from '../../api/types';
import type { State } from '../../parts/state';

export type Separation = Schema<'Separation'>;
export type Plan = Schema<'SeparatePlan'>;
export type Phase = Schema<'SeparatePhase'>;
export type Step = Schema<'SeparateStep'>;
export type Trial = Separation['proof'][number];

export const STAGES = ['plan', 'prepare', 'move', 'detach', 'verify', 'isolate'] as const;

export interface Stage {
  name: (typeof STAGES)[number] | 'release';
  state: Extract<State, 'ok' | 'warning' | 'failed' | 'running' | 'pending'>;
  steps: Step[];
}

type Journal = Pick<Separation, 'steps' | 'state'> & Partial<Pick<Separation, 'storages' | 'reserved'>>;

/** The LUNs stay reserved after the node has left, until the administrator has unmapped them. */
export const awaitsRelease = ({ reserved = [] }: Pick<Separation, 'reserved'>) => reserved.length > 0;

export const isFinished = (separation: Separation) =>
  separation.state === 'done' && !awaitsRelease(separation);

function stateOf(steps: Step[], isRunning: boolean): Stage['state'] {
  if (steps.some(({ state }) => state === 'running')) return isRunning ? 'running' : 'failed';
  if (steps.some(({ state }) => state === 'failed')) return 'failed';
  return steps.every(({ state }) => state === 'done') ? 'ok' : 'pending';
}

/** The journal's steps, grouped by the command that runs them. A crash leaves its step marked as running. */
export function stagesOf(separation: Journal): Stage[] {
  const stages = STAGES.map((name): Stage => {
    const steps = separation.steps.filter((step) => (step.name === 'check' ? 'plan' : step.phase) === name);
    return { name, steps, state: stateOf(steps, separation.state === 'running') };
  });
  const isProven = stages.some(({ name, state }) => name === 'verify' && state === 'ok');
  const needsHand = !isProven && separation.storages?.some(({ by_hand }) => by_hand);
  for (const stage of stages)
    if (stage.name === 'detach' && stage.state === 'ok' && needsHand) stage.state = 'warning';
  return awaitsRelease(separation) ? [...stages, { name: 'release', state: 'pending', steps: [] }] : stages;
}
