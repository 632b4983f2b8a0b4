const quote = (word: string) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);

/** A command line that a POSIX shell splits into exactly these words. */
export const shellCommand = (words: string[]) => words.map(quote).join(' ');
