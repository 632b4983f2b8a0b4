// Collects the manual's pages: the Markdown files, the pages that the build completes, NEWS and the manual pages.
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { markdown } from './markdown.ts';

export interface Page {
  /** The HTML file, relative to the manual's folder. */
  file: string;
  title: string;
  html: string;
}

export const DOCS = 'docs';
export const CONTENTS = 'README.md';
export const NEWS = 'news.html';

/** The page that a file becomes, both relative to the manual's folder. */
export const pageOf = (source: string) =>
  source === '../NEWS' ? NEWS : source.replace(/README\.md$/, 'index.md').replace(/\.md$/, '.html');

const read = (file: string) => readFileSync(file, 'utf8');

/** A page of the build replaces the source of the same name. */
function markdownPages(built: string[]): Page[] {
  const paths = [...globSync(`${DOCS}/**/*.md`), ...built];
  const newest = new Map(
    paths.map((path) => [path.slice(path.lastIndexOf(`${DOCS}/`) + DOCS.length + 1), path]),
  );
  return [...newest].map(([file, path]) => {
    const text = read(path);
    return { file: pageOf(file), title: /^# (.*)/m.exec(text)?.[1] ?? file, html: markdown.render(text) };
  });
}

/** The releases are the top headings of NEWS, but a page has only one of those. */
function news(): Page {
  const text = read('NEWS')
    .replace(/^(.+)\n-{3,}$/gm, '### $1')
    .replace(/^(.+)\n={3,}$/gm, '## $1')
    .replace(/^ {4}removed .*\n(?: {4}.*\n)+/m, '```\n$&```\n');
  return { file: NEWS, title: 'News', html: markdown.render(`# News\n\n${text}`) };
}

function manPage(path: string): Page {
  const name = basename(path);
  const title = name.replace(/\.(\d)$/, '($1)');
  const body = execFileSync('mandoc', ['-T', 'html', '-O', 'fragment', path], { encoding: 'utf8' })
    .replace(/<table class="(head|foot)">.*?<\/table>/gs, '')
    .replace(/ style="[^"]*"/g, '') // which the content security policy forbids
    .replace(/<(\/?)h([12])\b/g, (_, slash: string, level: string) => `<${slash}h${Number(level) + 1}`);
  return { file: `man/${name}.html`, title, html: `<h1>${title}</h1>${body}` };
}

export const collectPages = (builtPages: string[], manPages: string[]) => [
  ...markdownPages(builtPages),
  news(),
  ...manPages.map(manPage),
];
