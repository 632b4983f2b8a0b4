// Builds the HTML manual with Eleventy. web.mk runs it in the top folder, and names the files that the build has made.
// A management network often has no way to the internet, so the manual loads nothing from elsewhere.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'vite';
import { relative, withLinks } from './links.ts';
import { collectPages, DOCS, type Page } from './pages.ts';
import { type Section, sectionsOf } from './sections.ts';
import { sidebarOf } from './sidebar.ts';

/** The part of Eleventy's interface that is used here, because its package has no types. */
interface Eleventy {
  addFilter(name: string, filter: (to: string, from: string) => string): void;
  addGlobalData(name: string, value: unknown): void;
  addPassthroughCopy(files: string | Record<string, string>): void;
  addTemplate(path: string, content: string, data: object): void;
  on(event: 'eleventy.after', handler: (build: { directories: { output: string } }) => Promise<void>): void;
}

const HERE = 'web/manual';
const SEARCH: Page = { file: 'search.html', title: 'Search', html: '' };

function filesIn(name: string): string[] {
  const value = process.env[name];
  if (!value) throw new Error(`${name} is not set: run \`make web\``);
  return value.trim().split(/ +/);
}

/** Of the pages for developers, the search knows only the headings. */
const searchable = (section: Section) =>
  section.url.startsWith('dev/') ? { ...section, text: '' } : section;

/** Both are classic scripts, because a browser loads neither modules nor JSON from a file: URL. */
async function writeSearch(output: string, pages: Page[]) {
  const sections = `var manualSections = ${JSON.stringify(pages.flatMap(sectionsOf).map(searchable))};\n`;
  writeFileSync(join(output, 'sections.js'), sections);
  writeFileSync(join(output, 'sections.js.gz'), gzipSync(sections));
  await build({
    configFile: false,
    logLevel: 'warn',
    build: {
      outDir: output,
      emptyOutDir: false,
      lib: { entry: join(HERE, 'search.ts'), formats: ['iife'], name: 'search', fileName: () => 'search.js' },
    },
  });
}

export default function configure(eleventy: Eleventy) {
  const pages = withLinks(collectPages(filesIn('BUILT_PAGES'), filesIn('MAN_PAGES')));
  for (const page of [...pages, SEARCH]) {
    const headings = sectionsOf(page).filter(({ level }) => level === 2);
    const data = { layout: 'layout.njk', permalink: page.file, title: page.title, file: page.file, headings };
    eleventy.addTemplate(page.file, page.html, data);
  }
  eleventy.addGlobalData('sidebar', sidebarOf(pages));
  eleventy.addFilter('from', (to, from) => relative(from, to));
  eleventy.addPassthroughCopy(`${DOCS}/**/*.{png,svg}`);
  eleventy.addPassthroughCopy({ [`${HERE}/manual.css`]: 'manual.css' });
  eleventy.on('eleventy.after', ({ directories }) => writeSearch(directories.output, pages));
}

export const config = {
  dir: { input: DOCS, includes: `../${HERE}` },
  templateFormats: ['html'],
  htmlTemplateEngine: false,
};
