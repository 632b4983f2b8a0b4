// Who is logged in. As in Proxmox VE, the page keeps the ticket in a cookie, which ends with the browser.
import { createStore, useStore } from '../store';

interface Session {
  user: string;
  csrf: string;
  /** The page stays as it is behind the login form. */
  isExpired: boolean;
}

/** Cookies ignore ports: under the name PVEAuthCookie it would replace the login of Proxmox VE on this host. */
const COOKIE = 'StoragedAuthCookie';
const ATTRIBUTES = 'Path=/; Secure; SameSite=Strict';

export const session = createStore<Session | undefined>(undefined);
export const useUser = () => useStore(session)?.user ?? '';

export function storedTicket(): string | undefined {
  const cookie = document.cookie.split('; ').find((pair) => pair.startsWith(`${COOKIE}=`));
  return cookie && decodeURIComponent(cookie.slice(COOKIE.length + 1));
}

export function beginSession(user: string, ticket: string, csrf: string) {
  document.cookie = `${COOKIE}=${encodeURIComponent(ticket)}; ${ATTRIBUTES}`;
  // Another user must not see what was loaded for the previous one.
  if ((session.get()?.user ?? user) !== user) location.reload();
  else session.set({ user, csrf, isExpired: false });
}

export function expireSession() {
  const current = session.get();
  if (current && !current.isExpired) session.set({ ...current, isExpired: true });
}

export function logOut() {
  document.cookie = `${COOKIE}=; Max-Age=0; ${ATTRIBUTES}`;
  location.assign('/login');
}
