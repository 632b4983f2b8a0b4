// One event stream for the page. It also tells whether the daemon can be reached.
import { now } from '../i18n/format';
import { createStore } from '../store';
import { pollOnlyWhileAttended } from './attention';
import { request } from './client';
import { applyEvent } from './events';
import { EVENT_TYPES } from './invalidation';
import { session, storedTicket } from './session';

const OPEN_MS = 200;
const RETRY_MS = 1000;
const POLL_MS = 5000;
/** The server sends a ping every 15 s. */
const SILENCE_MS = 20_000;

export const disconnectedSince = createStore<number | undefined>(undefined);

let onOpen: (() => void) | undefined;
let onChange: (() => void) | undefined;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Resolves when the stream has ended, with whether anything arrived. */
function readStream(signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const source = new EventSource('/api2/json/events');
    let watchdog = setTimeout(end, SILENCE_MS);
    let hasWorked = false;

    function end() {
      clearTimeout(watchdog);
      signal.removeEventListener('abort', end);
      source.close();
      resolve(hasWorked);
    }

    for (const type of [...EVENT_TYPES, 'ping'] as const) {
      source.addEventListener(type, (event: MessageEvent<string>) => {
        hasWorked = true;
        clearTimeout(watchdog);
        watchdog = setTimeout(end, SILENCE_MS);
        disconnectedSince.set(undefined);
        if (type !== 'ping') applyEvent(type, JSON.parse(event.data) as object);
        if (type !== 'ping' && type !== 'status') onChange?.();
        onOpen?.();
      });
    }
    source.addEventListener('error', end);
    signal.addEventListener('abort', end);
  });
}

/** EventSource hides why it failed. A plain request tells, and also notices an expired login. */
const isReachable = () =>
  request('GET', '/version', {}, AbortSignal.timeout(10_000)).then(
    () => true,
    () => false,
  );

async function follow(signal: AbortSignal) {
  while (!signal.aborted) {
    const hasWorked = await readStream(signal);
    const isUp = await isReachable();
    if (signal.aborted) return;
    disconnectedSince.set(isUp ? undefined : (disconnectedSince.get() ?? now()));
    const mustPoll = isUp && !hasWorked;
    if (mustPoll) applyEvent('reset', {});
    await sleep(mustPoll ? POLL_MS : RETRY_MS);
  }
}

let controller: AbortController | undefined;

/** Hidden tabs pause: browsers allow only six connections to a server. */
function setLive(isWanted: boolean) {
  if (!isWanted || document.hidden) {
    controller?.abort();
    controller = undefined;
  } else if (!controller) {
    controller = new AbortController();
    void follow(controller.signal);
  }
}

/**
 * Keeps the stream open while somebody is logged in. What is asked before it opens must be asked again, so
 * it opens beside the renewal of the ticket, and the page waits a moment for it.
 */
export async function startLiveUpdates(renewal: Promise<void>) {
  const update = () => setLive(session.get()?.isExpired === false);
  const opened = new Promise<void>((resolve) => (onOpen = resolve));
  onChange = pollOnlyWhileAttended(document);
  setLive(!!storedTicket());
  await renewal;
  update();
  session.subscribe(update);
  document.addEventListener('visibilitychange', update);
  if (controller) await Promise.race([opened, sleep(OPEN_MS)]);
}
