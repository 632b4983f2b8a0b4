// The daemon sends a code beside the sentences that it knows (GET /messages).
import { language } from '.';

export interface Message {
  code: string;
  values?: Record<string, unknown>;
}

export type ReasonTexts = Record<string, readonly [de: string, zh: string, uk: string]>;

const POSITION = { de: 0, zh: 1, uk: 2 } as const;
let texts: ReasonTexts = {};

/** English needs none of them. */
export async function loadReasons() {
  texts = (await import('./reason-texts')).reasonTexts;
}

function translate({ code, values = {} }: Message, command: string): string | undefined {
  const tag = language.get();
  if (tag === 'en') return undefined;
  // Odd parts are the names of values.
  const parts = texts[code]?.[POSITION[tag]].split(/\{(\w+)\}/).map((part, index) => {
    const value =
      index % 2 ? (values[part] as Message | string | undefined) : part.replaceAll('pvesm', command);
    return typeof value === 'object' ? translate(value, command) : value;
  });
  return parts?.includes(undefined) ? undefined : parts?.join('');
}

/** Beside Proxmox VE the daemon gives its command another name. */
const commandIn = (sentence?: string) => (sentence?.includes('storagectl ') ? 'storagectl' : 'pvesm');

/** Which call of which process has timed out matters only in the log. */
const withoutWorker = (sentence?: string) =>
  sentence?.replace(/ to '\w+'( for \S+ s); the worker was written off/, '$1');

/** The sentence in the user's language, or unchanged if any part of it has no translation. */
export const reasonText = <Sentence extends string | undefined>(
  sentence: Sentence,
  message?: Message,
): Sentence | string =>
  (message && translate(message, commandIn(sentence))) ?? withoutWorker(sentence) ?? sentence;
