import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Plugin } from 'vite';
import { phrases } from '../src/i18n/phrases';
import { reasonTexts } from '../src/i18n/reason-texts';
import { splitPhrases } from '../src/i18n/shards';

/** With them, a sentence that has a code is also found where an answer omits that. */
export function codedPhrases(): string[][] {
  const source = readFileSync(new URL('../../storaged/wire/message-codes-list.c', import.meta.url), 'utf8');
  return [...source.matchAll(/\{ "(\w+)",((?:\s*"(?:[^"\\]|\\.)*")+) \}/g)].flatMap(
    ([, code = '', literals = '']) => {
      const texts = reasonTexts[code];
      return texts ? [[JSON.parse(literals.replace(/"\n\s*"/g, '')) as string, ...texts]] : [];
    },
  );
}

/** The translations of the daemon's sentences, by the names that src/i18n/reasons.ts asks for. */
export function translationFiles(rows = [...phrases, ...codedPhrases()]): Record<string, unknown> {
  const { index, common, shards } = splitPhrases(rows);
  const files: Record<string, unknown> = {};
  for (const [position, tag] of ['de', 'zh', 'uk'].entries()) {
    const own = (part: string[][]) => part.map((row) => [row[0], row[position + 1]]);
    files[`${tag}-codes`] = Object.fromEntries(
      Object.entries(reasonTexts).map(([code, texts]) => [code, texts[position]]),
    );
    files[`${tag}-index`] = { index, common: own(common) };
    for (const [number, shard] of shards.entries()) files[`${tag}-${number}`] = own(shard);
  }
  return files;
}

/** They share one hash, so that the first page needs no list of their names. */
export function translations(): Plugin {
  const files = translationFiles();
  const prefix = `assets/reasons-${createHash('sha256').update(JSON.stringify(files)).digest('hex').slice(0, 8)}`;
  return {
    name: 'translations',
    config: () => ({ define: { TRANSLATIONS: JSON.stringify(`/${prefix}`) } }),
    generateBundle() {
      for (const [name, content] of Object.entries(files))
        this.emitFile({
          type: 'asset',
          fileName: `${prefix}-${name}.js`,
          source: `export default ${JSON.stringify(content)}`,
        });
    },
  };
}
