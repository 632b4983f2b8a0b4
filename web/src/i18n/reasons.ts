// The daemon sends a code beside the sentences that it knows (GET /messages). Others are found by their wording.
import { type Language, language } from '.';
import { createStore } from '../store';
import { phraseBook } from './phrase-book';
import { shardsFor } from './shards';

export interface Message {
  code: string;
  values?: Record<string, unknown>;
}

/** Reads one of the files of tools/translations.ts. */
type Reader = (name: string) => Promise<unknown>;

const translators: Partial<
  Record<Language, { texts: Record<string, string>; lookUp: (sentence: string) => string }>
> = {};

/** Counts their arrivals: views are rendered again after each. */
export const loadedPhrases = createStore(0);

/** A sentence is translated with the phrases that have arrived, and asks for those that it lacks. */
function lazyPhraseBook(tag: Language, file: Reader) {
  const rows: string[][] = [];
  const asked = new Set<number | 'index'>();
  let marks: string[] = [];
  let book: ReturnType<typeof phraseBook> | undefined;

  async function readIndex() {
    const { index, common } = (await file(`${tag}-index`)) as { index: string[]; common: string[][] };
    marks = index;
    return common;
  }

  async function load(part: number | 'index') {
    if (asked.has(part)) return;
    asked.add(part);
    rows.push(...((await (part === 'index' ? readIndex() : file(`${tag}-${part}`))) as string[][]));
    book = undefined;
    loadedPhrases.set(loadedPhrases.get() + 1);
  }

  return (sentence: string) => {
    // What cannot be loaded stays in English.
    for (const part of ['index' as const, ...shardsFor(sentence, marks)]) load(part).catch(() => undefined);
    return (book ??= phraseBook(rows))(sentence);
  };
}

/** English needs none of them. */
export async function loadReasons(tag: Language, file: Reader) {
  const texts = (await file(`${tag}-codes`)) as Record<string, string>;
  translators[tag] = { texts, lookUp: lazyPhraseBook(tag, file) };
}

function byWording(sentence: string): string {
  const lookUp = translators[language.get()]?.lookUp;
  if (!lookUp || !sentence.includes(' ')) return sentence;
  const command = `${commandIn(sentence)} `;
  return lookUp(sentence.replaceAll(command, 'pvesm ')).replaceAll('pvesm ', command);
}

function translate({ code, values = {} }: Message, command: string): string | undefined {
  // Odd parts are the names of values.
  const parts = translators[language.get()]?.texts[code]?.split(/\{(\w+)\}/).map((part, index) => {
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
