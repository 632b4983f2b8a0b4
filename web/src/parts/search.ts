/** Whether each word of the query occurs in one of the texts. */
export function matches(query: string, ...texts: (string | number | undefined)[]): boolean {
  if (!query) return true;
  const text = texts.join(' ').toLowerCase();
  return query
    .toLowerCase()
    .split(/\s+/)
    .every((part) => text.includes(part));
}
