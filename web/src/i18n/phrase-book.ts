// Translates a sentence of the daemon by its wording. A value may be such a sentence, too.
const VALUE = /\{(\w+)\}/;
const NESTING_MAX = 8;

interface Entry {
  /** The English text before, between and after the values. */
  fixed: string[];
  names: string[];
  translation: string;
}

function entryOf([english = '', translation = english]: string[]): Entry {
  const parts = english.split(VALUE);
  return {
    fixed: parts.filter((_, at) => at % 2 === 0),
    names: parts.filter((_, at) => at % 2 === 1),
    translation,
  };
}

/** As in the daemon, a value ends where the text after it first occurs, so there is no backtracking. */
function valuesIn(sentence: string, fixed: string[]): string[] | undefined {
  if (!sentence.startsWith(fixed[0] ?? '')) return undefined;
  const [first = '', ...others] = fixed;
  const values = [];
  let rest = sentence.slice(first.length);
  for (const [index, text] of others.entries()) {
    const at = index === others.length - 1 ? rest.lastIndexOf(text) : rest.indexOf(text);
    if (at < 0) return undefined;
    values.push(rest.slice(0, at));
    rest = rest.slice(at + text.length);
  }
  // What stands before a colon is not the subject of the sentence after it.
  return rest || (!first && values[0]?.includes(': ')) ? undefined : values;
}

/** Each row is an English text and its translation. The text that leaves the least to its values wins. */
export function phraseBook(rows: string[][]) {
  const entries = rows.map(entryOf).sort((a, b) => b.fixed.join('').length - a.fixed.join('').length);
  // Only those that begin with the sentence's first letter, or with a value, can match.
  const candidates: Record<string, Entry[]> = {};
  const beginningWith = (letter: string) =>
    (candidates[letter] ??= entries.filter(({ fixed: [first] }) => !first || first.startsWith(letter)));
  return function translate(sentence: string, depth = 0): string {
    if (depth === NESTING_MAX || !sentence.includes(' ')) return sentence;
    const inner = (part = '') => translate(part, depth + 1);
    for (const { fixed, names, translation } of beginningWith(sentence.charAt(0))) {
      const values = valuesIn(sentence, fixed);
      const parts = values && translation.split(VALUE);
      if (parts)
        return parts.map((part, at) => (at % 2 ? inner(values[names.indexOf(part)]) : part)).join('');
    }
    // An object and what is wrong with it, or a reason and its remedy.
    const [, before, mark = '', after] =
      /^([^ ]+)(: )(.*)$/s.exec(sentence) ??
      /^(.*?)(; )(.*)$/s.exec(sentence) ??
      /^(.*?)(: )(.*)$/s.exec(sentence) ??
      [];
    return mark ? inner(before) + mark + inner(after) : sentence;
  };
}
