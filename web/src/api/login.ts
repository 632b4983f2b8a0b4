import { request } from './client';
import { beginSession, endSession, expireSession, issueTimes, storedTicket } from './session';
import type { Ticket } from './types';

/** The last ticket that this tab has received or tried. */
let knownTicket: string | undefined;

/** Returns the challenge if a second factor is needed. */
export async function logIn(
  username: string,
  password: string,
  challenge?: string,
): Promise<string | undefined> {
  const answer = await request<Ticket>('POST', '/access/ticket', {
    username,
    password,
    'tfa-challenge': challenge,
  });
  if (answer.NeedTFA) return answer.ticket;
  knownTicket = answer.ticket;
  beginSession(answer.username, answer.ticket ?? '', answer.CSRFPreventionToken ?? '');
  return undefined;
}

/** Exchanges the stored ticket, PVE:USER:TIME::SIGNATURE, for a new one. */
export async function renewSession() {
  try {
    const ticket = storedTicket();
    knownTicket = ticket;
    const user = ticket?.split(':')[1];
    if (ticket && user) await logIn(decodeURIComponent(user), ticket);
  } catch {
    // A refusal leads to the login form; after any other failure the old ticket is still good.
  }
}

/** Tabs share the cookie, so another one may have logged in, logged out or changed the user. */
export function followOtherTabs() {
  const ticket = storedTicket();
  if (!ticket) expireSession();
  else if (ticket !== knownTicket) void renewSession();
  knownTicket = ticket;
}

export async function logOut() {
  try {
    await request('DELETE', '/access/ticket', { earlier: issueTimes().join(',') });
  } catch {
    // The browser must forget the ticket even if the node does not answer.
  }
  endSession();
}
