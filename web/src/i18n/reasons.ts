// The daemon sends a code beside the sentences that it knows (GET /messages). Others are found by their wording.
import { language } from '.';
import { createStore } from '../store';

export interface Message {
  code: string;
  values?: Record<string, unknown>;
}

export type ReasonTexts = Record<string, readonly [de: string, zh: string, uk: string]>;

const POSITION = { de: 0, zh: 1, uk: 2 } as const;
let texts: ReasonTexts = {};
let onFirstPhrase: (() => void) | undefined;

/** Views are rendered again when it has arrived. */
export const loadedPhrases = createStore<((sentence: string, position: number) => string) | undefined>(
  undefined,
);

/** English needs none of them. The phrases are large, so `onNeed` is called when the first one is wanted. */
export async function loadReasons(onNeed?: () => void) {
  texts = (await import('./reason-texts')).reasonTexts;
  onFirstPhrase = onNeed;
}

/** With `known`, a sentence that has a code is also found where an answer omits that. */
export async function loadPhrases(known: { code: string; text: string }[] = []) {
  const [{ phrases }, { phraseBook }] = await Promise.all([import('./phrases'), import('./phrase-book')]);
  loadedPhrases.set(
    phraseBook([...phrases, ...known.map(({ code, text }) => [text, ...(texts[code] ?? [])])]),
  );
}

function byWording(sentence: string): string {
  const tag = language.get();
  if (tag === 'en' || !sentence.includes(' ')) return sentence;
  onFirstPhrase?.();
  onFirstPhrase = undefined;
  const lookUp = loadedPhrases.get();
  if (!lookUp) return sentence;
  const command = `${commandIn(sentence)} `;
  return lookUp(sentence.replaceAll(command, 'pvesm '), POSITION[tag]).replaceAll('pvesm ', command);
}

function translate({ code, values = {} }: Message, command: string): string | undefined {
  const tag = language.get();
  if (tag === 'en') return undefined;
  // Odd parts are the names of values.
  const parts = texts[code]?.[POSITION[tag]].split(/\{(\w+)\}/).map((part, index) => {
    const value =
      index % 2 ? (values[part] as Message | string | undefined) : part.replaceAll('pvesm', command);
    if (typeof value === 'object') return translate(value, command);
    return index % 2 && value ? byWording(value) : value;
  });
  return parts?.includes(undefined) ? undefined : parts?.join('');
}

/** Beside Proxmox VE the daemon gives its command another name. */
const commandIn = (sentence?: string) => (sentence?.includes('storagectl ') ? 'storagectl' : 'pvesm');

/** Which call of which process has timed out matters only in the log. */
const withoutWorker = (sentence: string) =>
  sentence.replace(/ to '\w+'( for \S+ s); the worker was written off/, '$1');

/** The sentence in the user's language, as far as it has a translation. */
export function reasonText<Sentence extends string | undefined>(
  sentence: Sentence,
  message?: Message,
): Sentence | string {
  if (!sentence) return sentence;
  const coded = message && translate(message, commandIn(sentence));
  // If its reason has no code, it may cover only the first words, such as "storage 'x':".
  if (coded && typeof message.values?.reason !== 'string') return coded;
  const worded = byWording(sentence);
  return worded === sentence ? (coded ?? withoutWorker(sentence)) : worded;
}
