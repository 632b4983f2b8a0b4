// Who is logged in. As in Proxmox VE, the page keeps the ticket in a cookie, which ends with the browser.
import { createStore, useStore } from '../store';

interface Session {
  user: string;
  csrf: string;
  /** The page stays as it is behind the login form. */
  isExpired: boolean;
  /** The title of that form, if the user has ended the session by a change of their own. */
  cause?: string;
}

/** Cookies ignore ports: under the name PVEAuthCookie it would replace the login of Proxmox VE on this host. */
const COOKIE = 'StoragedAuthCookie';
const ATTRIBUTES = 'Path=/; Secure; SameSite=Strict';
const ISSUED = 'ticket-times';
const TICKETS_MAX = 64;

export const session = createStore<Session | undefined>(undefined);
export const useUser = () => useStore(session)?.user ?? '';

export function storedTicket(): string | undefined {
  const cookie = document.cookie.split('; ').find((pair) => pair.startsWith(`${COOKIE}=`));
  return cookie && decodeURIComponent(cookie.slice(COOKIE.length + 1));
}

/** The issue times of this session's tickets, which stay valid after a renewal until a logout ends them. */
export function issueTimes(): string[] {
  return localStorage.getItem(ISSUED)?.split(',') ?? [];
}

function noteIssueTime(ticket: string) {
  const time = String(parseInt(ticket.split(':')[2] ?? '', 16));
  const earlier = storedTicket() ? issueTimes().filter((other) => other !== time) : [];
  localStorage.setItem(ISSUED, [...earlier, time].slice(-TICKETS_MAX).join(','));
}

export function beginSession(user: string, ticket: string, csrf: string) {
  noteIssueTime(ticket);
  document.cookie = `${COOKIE}=${encodeURIComponent(ticket)}; ${ATTRIBUTES}`;
  // Another user must not see what was loaded for the previous one.
  if ((session.get()?.user ?? user) !== user) location.reload();
  else session.set({ user, csrf, isExpired: false });
}

export function expireSession(cause?: string) {
  const current = session.get();
  if (current && (cause || !current.isExpired)) session.set({ ...current, isExpired: true, cause });
}

export function endSession() {
  localStorage.removeItem(ISSUED);
  document.cookie = `${COOKIE}=; Max-Age=0; ${ATTRIBUTES}`;
  location.assign('/login');
}
