import { request } from './client';
import { beginSession, storedTicket } from './session';
import type { Ticket } from './types';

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
  beginSession(answer.username, answer.ticket ?? '', answer.CSRFPreventionToken ?? '');
  return undefined;
}

/** Exchanges the stored ticket, PVE:USER:TIME::SIGNATURE, for a new one. */
export async function renewSession() {
  try {
    const ticket = storedTicket();
    const user = ticket?.split(':')[1];
    if (ticket && user) await logIn(decodeURIComponent(user), ticket);
  } catch {
    // A refusal leads to the login form; after any other failure the old ticket is still good.
  }
}
