import { type Message, reasonText } from '../i18n/reasons';
import { word } from '../i18n/words';
import { expireSession, session } from './session';
import type { ErrorObjects } from './types';

export type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';
export type Params = Record<string, string | number | boolean | undefined>;

function codesIn(message?: Message): string[] {
  if (!message) return [];
  const reasons = Object.values(message.values ?? {}).filter((value) => typeof value === 'object');
  return [message.code, ...(reasons as Message[]).flatMap(codesIn)];
}

/** Status 0 means that no answer arrived. */
export class ApiError extends Error {
  /** What the error concerns. */
  objects?: ErrorObjects;

  constructor(
    readonly status: number,
    message: string,
    readonly fields: Record<string, string> = {},
    /** The task that has failed. */
    readonly upid?: string,
    readonly msg?: Message,
  ) {
    super(message);
  }

  /** Whether the message, or a reason within it, has one of these codes. */
  hasCode(...codes: string[]): boolean {
    return codesIn(this.msg).some((code) => codes.includes(code));
  }
}

/** Many errors are never shown, and the translation of the others may still have to be loaded. */
export function translateOnRead<Key extends string, T extends Record<Key, string>>(
  object: T,
  key: Key,
  code?: Message,
): T {
  const sentence = object[key];
  return Object.defineProperty(object, key, { get: () => reasonText(sentence, code) });
}

interface Envelope {
  data?: unknown;
  message?: string;
  /** The code of the field's error if there is one, otherwise of `message`. */
  msg?: Message;
  errors?: Record<string, string>;
  objects?: ErrorObjects;
  /** The exact status. The HTTP status is reduced to those that clients of Proxmox VE know. */
  code?: number;
}

/** A template tag that encodes its values: path`/storage/${id}` */
export const path = (parts: TemplateStringsArray, ...values: (string | number)[]) =>
  String.raw(parts, ...values.map(encodeURIComponent));

function encode(params: Params): URLSearchParams {
  const encoded = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (value !== undefined) encoded.set(name, String(typeof value === 'boolean' ? Number(value) : value));
  }
  return encoded;
}

export function urlOf(route: string, params: Params = {}): string {
  const query = encode(params).toString();
  return `/api2/json${route}${query && '?'}${query}`;
}

/** The data of an answer; throws its error. */
function unwrap<T>(status: number, body: string): T {
  let envelope: Envelope;
  try {
    envelope = JSON.parse(body) as Envelope;
  } catch {
    throw new ApiError(status, `HTTP ${status}: ${body.slice(0, 200)}`);
  }
  if (status === 200) return envelope.data as T;
  const { request: general, ...fields } = envelope.errors ?? {};
  const [first] = Object.entries(fields);
  if (first) translateOnRead(fields, first[0], envelope.msg);
  const message = envelope.message ?? general ?? `HTTP ${status}`;
  const error = new ApiError(envelope.code ?? status, message, fields, undefined, envelope.msg);
  error.objects = envelope.objects;
  throw translateOnRead(error, 'message', envelope.msg);
}

export async function send<T>(route: string, query: Params, init: RequestInit): Promise<T> {
  const sentIn = session.get();
  let response, body;
  try {
    response = await fetch(urlOf(route, query), {
      ...init,
      headers: { CSRFPreventionToken: sentIn?.csrf ?? '' },
    });
    body = await response.text();
  } catch (error) {
    throw init.signal?.aborted ? error : new ApiError(0, word('noConnection'));
  }
  // Here 401 can mean a mistyped password. The requests that follow a change notice an expired login.
  const asksPassword = /^\/access\/(password|tfa\/)/.test(route);
  // The server delays refusals, so one may arrive after the next login.
  if (response.status === 401 && !asksPassword && sentIn === session.get()) expireSession();
  return unwrap(response.status, body);
}

/** Only XMLHttpRequest tells how much of a body has been sent. */
export const sendForm = (
  route: string,
  query: Params,
  form: FormData,
  signal: AbortSignal,
  onProgress: (bytes: number) => void,
) =>
  new Promise<XMLHttpRequest>((resolve, reject) => {
    signal.throwIfAborted();
    const xhr = new XMLHttpRequest();
    xhr.open('POST', urlOf(route, query));
    xhr.setRequestHeader('CSRFPreventionToken', session.get()?.csrf ?? '');
    xhr.upload.onprogress = ({ loaded }) => onProgress(loaded);
    xhr.onloadend = () => (xhr.status ? resolve(xhr) : reject(new ApiError(0, word('noConnection'))));
    signal.addEventListener('abort', () => xhr.abort());
    xhr.send(form);
  }).then(({ status, responseText }) => unwrap(status, responseText));

export const request = <T>(method: Method, route: string, params: Params = {}, signal?: AbortSignal) =>
  method === 'POST' || method === 'PUT'
    ? send<T>(route, {}, { method, signal, body: encode(params) })
    : send<T>(route, params, { method, signal });
