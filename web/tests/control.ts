import { connect } from 'node:net';
import { text } from 'node:stream/consumers';

export function setting(name: 'URL' | 'USER' | 'PASSWORD' | 'CONTROL' | 'CHROMIUM' | 'FAILURES'): string {
  const value = process.env[`STORAGED_WEB_${name}`];
  if (!value) throw new Error('browser tests are started by tests/web/test_*.py, which provides a storaged');
  return value;
}

/** Calls a function of the Python test that has set the scene (tests/lib/web/browser.py). */
export async function control<T = unknown>(name: string, ...args: unknown[]): Promise<T> {
  const socket = connect(setting('CONTROL'));
  socket.write(`${JSON.stringify({ name, args })}\n`);
  const { result, error } = JSON.parse(await text(socket)) as { result: T; error?: string };
  if (error) throw new Error(`${name}: ${error}`);
  return result;
}
