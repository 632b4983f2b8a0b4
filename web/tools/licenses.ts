import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Plugin } from 'vite';

/** The licences that debian/copyright names for the built files. */
const DECLARED = ['MIT', '0BSD', 'Unlicense'];

/** The manual's search is built apart from this bundle, but is installed with it. */
const OF_THE_MANUAL = resolve('node_modules/minisearch');

function notice(directory: string): string {
  const read = (file: string) => readFileSync(join(directory, file), 'utf8');
  const { name, version, license } = JSON.parse(read('package.json')) as Record<
    'name' | 'version' | 'license',
    string
  >;
  if (!DECLARED.includes(license))
    throw new Error(`${name}: add its licence ${license} to debian/copyright and here`);
  const texts = readdirSync(directory)
    .filter((file) => /^(un)?licen[cs]e/i.test(file))
    .map(read);
  return [`${name} ${version} (${license})`, ...texts].join('\n\n');
}

/** Writes licenses.txt from the packages in the bundle. NOTICES.txt has what they do not bring along. */
export const licenses = (): Plugin => ({
  name: 'licenses',
  generateBundle(_, bundle) {
    const directories = Object.values(bundle)
      .flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []))
      .flatMap((id) => /^\/.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []);
    const notices = [
      ...[...new Set([...directories, OF_THE_MANUAL])].sort().map(notice),
      readFileSync('NOTICES.txt', 'utf8'),
    ];
    this.emitFile({ type: 'asset', fileName: 'licenses.txt', source: notices.join(`\n${'='.repeat(78)}\n`) });
  },
});
