import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { brotliCompress, gzip } from 'node:zlib';
import type { Plugin } from 'vite';

async function compress(file: string) {
  const content = await readFile(file);
  await writeFile(`${file}.br`, await promisify(brotliCompress)(content));
  await writeFile(`${file}.gz`, await promisify(gzip)(content, { level: 9 }));
}

/** Writes FILE.br and FILE.gz, which storaged sends as they are. `--mode quick` skips this slow step. */
export const precompress = (): Plugin => ({
  name: 'precompress',
  apply: (_, { mode }) => mode === 'production',
  async writeBundle({ dir = '.' }, bundle) {
    const files = Object.keys(bundle).filter((name) => /\.(html|js|css)$/.test(name));
    await Promise.all(files.map((name) => compress(join(dir, name))));
  },
});
