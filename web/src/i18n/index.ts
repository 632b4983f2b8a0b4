// Each view has a catalogue that is loaded with it. German, Chinese and Ukrainian were translated by a
// language model and have not been reviewed by native speakers.
import { createStore } from '../store';

export const LANGUAGES = ['en', 'de', 'zh', 'uk'] as const;
export type Language = (typeof LANGUAGES)[number];
export const LANGUAGE_NAMES: Record<Language, string> = {
  en: 'English',
  de: 'Deutsch',
  zh: '中文',
  uk: 'Українська',
};

/** A text, or its plural forms, which the value `n` chooses from. */
type Text = string | (Partial<Record<Intl.LDMLPluralRule, string>> & { other: string });
export type Translations = readonly [en: Text, de: Text, zh: Text, uk: Text];
export type Values = Record<string, string | number | undefined>;

const POSITION = { en: 0, de: 1, zh: 2, uk: 3 } as const;

export const language = createStore<Language>('en');

/** The first of the wanted language tags that we have. */
export const matchLanguage = (wanted: readonly string[]): Language =>
  wanted.flatMap((tag) => LANGUAGES.filter((ours) => ours === tag.split('-')[0]))[0] ?? 'en';

/** Creating an Intl object is slow, and tables need one for each cell. */
export function perLanguage<T>(create: (language: Language) => T): () => T {
  const cache: Partial<Record<Language, T>> = {};
  return () => (cache[language.get()] ??= create(language.get()));
}

const pluralRules = perLanguage((tag) => new Intl.PluralRules(tag));

export function catalogue<Key extends string>(texts: Record<Key, Translations>) {
  function translate(key: Key, values: Values = {}): string {
    const text = texts[key][POSITION[language.get()]];
    const form =
      typeof text === 'string' ? text : (text[pluralRules().select(Number(values.n))] ?? text.other);
    return form.replace(/\{(\w+)\}/g, (placeholder, name: string) => String(values[name] ?? placeholder));
  }
  return Object.assign(translate, { texts, has: (key: string): key is Key => Object.hasOwn(texts, key) });
}

/** One text that is not in a catalogue, such as the label of a page. */
export function translated(text: Translations): () => string {
  const translate = catalogue({ text });
  return () => translate('text');
}
