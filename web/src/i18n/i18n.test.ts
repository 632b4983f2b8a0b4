import { afterEach, expect, test } from 'vitest';
import { catalogue, type Language, language, LANGUAGES, matchLanguage, type Translations } from '.';
import { type BookEntry, phrasesOf, readBook, translationFiles } from '../../tools/translations';
import { duration, size, sizeOf } from './format';
import { loadReasons, reasonText } from './reasons';
import { shardsFor, splitPhrases } from './shards';

afterEach(() => language.set('en'));

const book = readBook();
const files = translationFiles(book);
const unpublished = book.filter(({ macro }) => macro !== 'PUBLIC_MSG');
const phrases = phrasesOf(unpublished);

async function speak(tag: Language, from = files) {
  await loadReasons(tag, (name) => Promise.resolve(from[name]));
  language.set(tag);
}

/** The first look asks for the index, and the second for the shards. */
async function translated(sentence: string) {
  for (let look = 0; look < 2; look++) {
    reasonText(sentence);
    await new Promise(setImmediate);
  }
  return reasonText(sentence);
}

const t = catalogue({
  nodes: [
    '{n} nodes',
    '{n} Knoten',
    '{n} 个节点',
    { one: '{n} вузол', few: '{n} вузли', other: '{n} вузлів' },
  ],
});

test('plural forms follow the language', () => {
  language.set('uk');
  expect([1, 3, 5, 21].map((n) => t('nodes', { n }))).toEqual(['1 вузол', '3 вузли', '5 вузлів', '21 вузол']);
});

test('values are inserted literally', () => {
  expect(t('nodes', { n: '$& {n}' })).toBe('$& {n} nodes');
  expect(t.has('constructor')).toBe(false);
});

test('the first known language is chosen', () => {
  expect(matchLanguage(['', 'fr', 'zh-CN', 'de'])).toBe('zh');
  expect(matchLanguage(['fr'])).toBe('en');
});

test('translations have the same placeholders as the English text', () => {
  const modules = import.meta.glob<Record<string, { texts?: Record<string, Translations> }>>(
    ['../**/*texts.ts', './words.ts'],
    { eager: true },
  );
  const entries = Object.values(modules)
    .flatMap((module) => Object.values(module))
    .flatMap(({ texts = {} }) => Object.entries(texts));
  // `n` may only select the plural form.
  const placeholders = (text: unknown) => new Set(JSON.stringify(text).match(/\{(?!n\})\w+\}/g));
  expect(entries.length).toBeGreaterThan(100);
  for (const [key, [english, ...others]] of entries) {
    for (const other of others) expect(placeholders(other), key).toEqual(placeholders(english));
  }
});

test('sizes and durations', () => {
  expect([0, 1023, 1536, 2 ** 60].map(size)).toEqual(['0 B', '1023 B', '1.5 KiB', '1024 PiB']);
  expect(sizeOf(922 * 2 ** 30, 4 * 2 ** 40)).toBe('922 GiB of 4 TiB');
  expect([-3, 59, 60, 7200, 3e5].map(duration)).toEqual(['0 s', '59 s', '1 min', '2 h', '3 days']);
  language.set('de');
  expect(sizeOf(9.6 * 2 ** 40, 24 * 2 ** 40)).toBe('9,6 von 24 TiB');
});

test('a reason is translated completely or not at all', async () => {
  await speak('de');
  const offline = (node: unknown) => reasonText('original', { code: 'NODE_OFFLINE', values: { node } });
  expect(offline('n2')).toBe("Knoten 'n2' ist offline");
  expect(offline(undefined)).toBe('original');
  expect(offline({ code: 'FROM_A_NEWER_DAEMON' })).toBe('original');
});

test('a reason without a code is found by its wording', async () => {
  const nested = "disk vda: node n2 can't reach it: node 'n2' is offline";
  expect(reasonText(nested)).toBe(nested);
  await speak('de');
  expect(await translated(nested)).toBe("Disk vda: Knoten n2 erreicht sie nicht: Knoten 'n2' ist offline");
  expect(await translated('it is a symbolic link; delete it with `storagectl free`')).toBe(
    'es ist ein symbolischer Link; es mit `storagectl free` löschen',
  );
  expect(await translated("user '{1} $&' already exists")).toBe("Benutzer '{1} $&' gibt es schon");
  expect(await translated('from a newer daemon')).toBe('from a newer daemon');
});

test.each([
  [
    "storage 'ceph': can't rename 'vm-1-a': it is a template",
    "Speicher 'ceph': „'vm-1-a' umbenennen“ schlug fehl: es ist eine Vorlage",
  ],
  [
    'ibm: cannot create a volume: LUN 3600 is write-protected; lift that on the array',
    'ibm: „Volume anlegen“ schlug fehl: LUN 3600 ist schreibgeschützt; das am Array aufheben',
  ],
  [
    "can't connect to multipathd: Connection refused",
    '„mit multipathd verbinden“ schlug fehl: Verbindung abgelehnt',
  ],
  [
    'volume ibm:vm-1-a: cannot read its snapshots: out of memory',
    'Volume ibm:vm-1-a: „Snapshots lesen“ schlug fehl: kein Arbeitsspeicher frei',
  ],
])('the parts of a reason are translated: %s', async (english, german) => {
  await speak('de');
  expect(await translated(english)).toBe(german);
});

test('a message stays in English where it has no translation', async () => {
  const partial: BookEntry[] = [
    {
      code: 'NEW',
      macro: 'PUBLIC_MSG',
      texts: { en: 'the node {node} is new', de: 'Knoten {node} ist neu' },
    },
    { code: 'TO_POLISH', macro: 'ACTION_MSG', texts: { en: 'polish the disk', de: 'Disk polieren' } },
  ];
  const isNew = () => reasonText('the node n1 is new', { code: 'NEW', values: { node: 'n1' } });
  await speak('de', translationFiles(partial));
  expect(isNew()).toBe('Knoten n1 ist neu');
  expect(await translated("can't polish the disk: EIO")).toBe('„Disk polieren“ schlug fehl: EIO');
  await speak('uk', translationFiles(partial));
  expect(await translated("can't polish the disk: EIO")).toBe("can't polish the disk: EIO");
  expect(await translated('the node n1 is new')).toBe('the node n1 is new');
  expect(isNew()).toBe('the node n1 is new');
});

test('each phrase is found, and keeps its values', async () => {
  const uncoded = translationFiles(unpublished);
  const filled = (text = '') => text.replace(/\{(\d+)\}/g, '<$1>');
  for (const [position, tag] of LANGUAGES.entries()) {
    if (tag !== 'en') await speak(tag, uncoded);
    await translated(phrases.map(([english]) => english).join(' ')); // loads all shards
    for (const row of phrases.filter((texts) => texts[position])) {
      expect.soft(reasonText(filled(row[0]))).toBe(filled(row[position]));
      expect.soft(row[position]?.match(/\{\d+\}/g)?.sort()).toEqual(row[0]?.match(/\{\d+\}/g)?.sort());
    }
  }
});

test('a sentence asks for its own shard, and for few others', () => {
  const { index, shards } = splitPhrases(phrases);
  const asked = shards.flatMap((rows, own) =>
    rows.map(([english = '']) => ({ own, all: new Set(shardsFor(english, index)) })),
  );
  expect(asked.filter(({ own, all }) => !all.has(own))).toEqual([]);
  expect(asked.reduce((sum, { all }) => sum + all.size, 0) / asked.length).toBeLessThan(3);
});
