// The name and the checksum of a file that is uploaded or fetched.
const ALGORITHMS: Record<number, string> = {
  32: 'md5',
  40: 'sha1',
  56: 'sha224',
  64: 'sha256',
  96: 'sha384',
  128: 'sha512',
};

/** The length tells the algorithm. A whole line of SHA256SUMS will do. Undefined: it is no checksum. */
export function checksumParams(text: string): Record<string, string> | undefined {
  if (!text.trim()) return {};
  const checksum = /^[\da-f]+(?=\s|$)/i.exec(text.trim())?.[0] ?? '';
  const algorithm = ALGORITHMS[checksum.length];
  return algorithm ? { checksum, 'checksum-algorithm': algorithm } : undefined;
}

export const isFileName = (name: string) => /^[\w.-]+$/.test(name);

/** Letters are left for the user to replace, or different files would get the same name. */
export const suggestName = (name: string) => name.replace(/[^\p{L}\p{N}_.-]+/gu, '_');
