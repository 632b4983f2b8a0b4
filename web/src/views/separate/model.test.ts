import { expect, test } from 'vitest';
import { type Phase, type Separation, stagesOf, type Step } from './model';

const step = (name: string, phase: Phase, state: Step['state']): Step => ({
  name,
  phase,
  state,
  title: name,
  side: 'cluster',
  undoable: 1,
});

test('a step that was running at a crash shows as failed', () => {
  const steps = [
    step('check', 'prepare', 'done'),
    step('storage', 'prepare', 'done'),
    step('exclusive', 'prepare', 'running'),
    step('move', 'move', 'pending'),
  ];
  const states = (state: Separation['state']) =>
    stagesOf({ steps, state })
      .slice(0, 3)
      .map((stage) => stage.state);
  expect(states('running')).toEqual(['ok', 'running', 'pending']);
  expect(states('interrupted')).toEqual(['ok', 'failed', 'pending']);
});
