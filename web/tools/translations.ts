// Turns the daemon's messages and their translations into the files that src/i18n/reasons.ts loads.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import type { Plugin } from 'vite';
import { splitPhrases } from '../src/i18n/shards.ts';

const TRANSLATED = ['de', 'zh', 'uk'] as const;

/** A message as `tools/messages book` prints it. It has only the translations that are usable. */
export interface BookEntry {
  code: string;
  macro: 'MSG' | 'PUBLIC_MSG' | 'ACTION_MSG';
  texts: { en: string } & Partial<Record<(typeof TRANSLATED)[number], string>>;
}

/** Each of the actions, such as "read {1}", can stand for {0}. */
const FAILURES = [
  ["can't {0}: {9}", '„{0}“ schlug fehl: {9}', '无法{0}：{9}', 'не вдалося {0}: {9}'],
  ['cannot {0}: {9}', '„{0}“ schlug fehl: {9}', '无法{0}：{9}', 'не вдалося {0}: {9}'],
  [
    "libvirt can't {0}: {9}",
    '„{0}“ schlug in libvirt fehl: {9}',
    'libvirt 无法{0}：{9}',
    'libvirt не зміг {0}: {9}',
  ],
  [
    'could not {0} within {8} s: {9}',
    '„{0}“ gelang nicht in {8} s: {9}',
    '未能在 {8} 秒内{0}：{9}',
    'не вдалося {0} за {8} с: {9}',
  ],
];

export function readBook(): BookEntry[] {
  const tool = fileURLToPath(new URL('../../tools/messages', import.meta.url));
  return JSON.parse(execFileSync(tool, ['book'], { encoding: 'utf8', maxBuffer: Infinity })) as BookEntry[];
}

/** A row for each sentence: English, German, Chinese, Ukrainian. A missing translation is empty. */
export function phrasesOf(book: BookEntry[]): string[][] {
  return book.flatMap(({ macro, texts }) => {
    const row = [texts.en, ...TRANSLATED.map((tag) => texts[tag] ?? '')];
    if (macro !== 'ACTION_MSG') return [row];
    return FAILURES.map((frame) => frame.map((text, at) => (row[at] ? text.replace('{0}', row[at]) : '')));
  });
}

/** Public messages are phrases, too: an answer may omit the code, or quote the sentence in another one. */
export function translationFiles(book: BookEntry[]): Record<string, unknown> {
  const { index, common, shards } = splitPhrases(phrasesOf(book));
  const published = book.filter(({ macro }) => macro === 'PUBLIC_MSG');
  const files: Record<string, unknown> = {};
  for (const [position, tag] of TRANSLATED.entries()) {
    const own = (part: string[][]) =>
      part.map((row) => [row[0], row[position + 1]]).filter(([, text]) => text);
    files[`${tag}-codes`] = Object.fromEntries(published.map(({ code, texts }) => [code, texts[tag]]));
    files[`${tag}-index`] = { index, common: own(common) };
    for (const [number, shard] of shards.entries()) files[`${tag}-${number}`] = own(shard);
  }
  return files;
}

/** The files share one hash, so that the first page needs no list of their names. */
export function translations(): Plugin {
  const book = readBook();
  const files = translationFiles(book);
  const prefix = `assets/reasons-${createHash('sha256').update(JSON.stringify(files)).digest('hex').slice(0, 8)}`;
  return {
    name: 'translations',
    config: () => ({ define: { TRANSLATIONS: JSON.stringify(`/${prefix}`) } }),
    generateBundle() {
      const untranslated = book.filter(({ texts }) => TRANSLATED.some((tag) => !texts[tag])).length;
      if (untranslated > 0)
        this.warn(`${untranslated} message(s) stay in English: \`make check-translations\` lists them`);
      for (const [name, content] of Object.entries(files))
        this.emitFile({
          type: 'asset',
          fileName: `${prefix}-${name}.js`,
          source: `export default ${JSON.stringify(content)}`,
        });
    },
  };
}
