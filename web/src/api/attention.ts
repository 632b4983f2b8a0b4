// A page that is left open stops polling until somebody uses it, or the cluster reports a change.
import { focusManager } from '@tanstack/react-query';

export const UNATTENDED_MS = 300_000;

/** Returns the function that starts the polling again. */
export function pollOnlyWhileAttended(page: EventTarget) {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const attend = () => {
    clearTimeout(timer);
    timer = setTimeout(() => focusManager.setFocused(false), UNATTENDED_MS);
    focusManager.setFocused(undefined);
  };
  for (const type of ['pointermove', 'pointerdown', 'keydown', 'wheel', 'visibilitychange'])
    page.addEventListener(type, attend, { passive: true, capture: true });
  attend();
  return attend;
}
