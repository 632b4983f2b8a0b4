import { focusManager } from '@tanstack/react-query';
import { expect, test, vi } from 'vitest';
import { pollOnlyWhileAttended, UNATTENDED_MS } from './attention';

test('polling stops without input or changes, and either starts it again', () => {
  vi.useFakeTimers();
  const page = new EventTarget();
  const noteChange = pollOnlyWhileAttended(page);
  for (const wake of [() => page.dispatchEvent(new Event('keydown')), noteChange]) {
    vi.advanceTimersByTime(UNATTENDED_MS - 1);
    expect(focusManager.isFocused()).toBe(true);
    vi.advanceTimersByTime(1);
    expect(focusManager.isFocused()).toBe(false);
    wake();
    expect(focusManager.isFocused()).toBe(true);
  }
  vi.useRealTimers();
});
