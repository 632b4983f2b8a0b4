// The phrases are too large to load at once. Each is filed under a rare piece of its English text, its mark.
// A sentence needs only the shards of the marks that occur in it. tools/translations.ts writes them.
const SHARDS = 256;
const MARK_LENGTH = 10;
const DIGITS = 3;
/** Phrases that differ only in their frame, such as "can't" and "cannot", should share a mark. */
const RARE = 4;

const piecesOf = (text: string) =>
  Array.from({ length: text.length - MARK_LENGTH + 1 }, (_, at) => text.slice(at, at + MARK_LENGTH));

/** Its shard, and the few characters that stand for it in the index. */
function placeOf(piece: string): [shard: number, digest: string] {
  let hash = 0;
  for (let at = 0; at < piece.length; at++) hash = Math.imul(hash ^ piece.charCodeAt(at), 0x01000193);
  hash >>>= 4;
  return [hash % SHARDS, (Math.floor(hash / SHARDS) % 36 ** DIGITS).toString(36).padStart(DIGITS, '0')];
}

/** `common` has the rows that are too short for a mark. */
export function splitPhrases(rows: string[][]) {
  const pieces = rows.map(([english = '']) => english.split(/\{\w+\}/).flatMap(piecesOf));
  const counts = new Map<string, number>();
  for (const piece of pieces.flat()) counts.set(piece, (counts.get(piece) ?? 0) + 1);
  const countOf = (piece: string) => Math.max(counts.get(piece) ?? 0, RARE);
  const places = pieces.map((own) =>
    own.length > 0
      ? placeOf(own.reduce((best, piece) => (countOf(piece) <= countOf(best) ? piece : best)))
      : [],
  );
  const rowsOf = (shard?: number) => rows.filter((_, at) => places[at]?.[0] === shard);
  const digestsOf = (shard: number) =>
    new Set(places.flatMap(([own, digest]) => (own === shard ? digest : [])));
  const numbers = [...Array(SHARDS).keys()];
  return {
    index: numbers.map((shard) => [...digestsOf(shard)].join('')),
    common: rowsOf(),
    shards: numbers.map(rowsOf),
  };
}

/** It may name one too many, but never one too few. */
export const shardsFor = (sentence: string, index: string[]) =>
  piecesOf(sentence)
    .map(placeOf)
    .flatMap(([shard, digest]) => (index[shard]?.includes(digest) ? shard : []));
