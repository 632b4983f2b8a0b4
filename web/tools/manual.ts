import { Marked } from 'marked';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Plugin } from 'vite';

const DOCS = '../docs';
/** The build completes some pages (docs/docs.mk). */
const BUILT_DOCS = `../${process.env.BUILT_DOCS ?? 'build/docs'}`;

const read = (file: string) =>
  readFileSync(join(existsSync(join(BUILT_DOCS, file)) ? BUILT_DOCS : DOCS, file), 'utf8');

const escaped = (text: string) => text.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);

/** As GitHub makes them, which the links in the manual rely on. */
const anchorOf = (heading: string) =>
  heading
    .toLowerCase()
    .replace(/[^\w\- ]/g, '')
    .replaceAll(' ', '-');

/** Pictures are left out, and a link to anything but another page becomes text. */
const converter = (files: string[], folder: string) =>
  new Marked({
    renderer: {
      heading({ tokens, depth, text }) {
        return `<h${depth} id="${anchorOf(text)}">${this.parser.parseInline(tokens)}</h${depth}>`;
      },
      link({ href, tokens }) {
        const text = this.parser.parseInline(tokens);
        const [file = ''] = href.split('#');
        return !file || files.includes(join(folder, file))
          ? `<a href="${escaped(href.replace('.md', '.html'))}">${text}</a>`
          : text;
      },
      image: () => '',
      html: ({ text }) => (text.startsWith('<!--') ? '' : escaped(text)),
    },
  });

const page = (title: string, body: string) => `<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escaped(title)} – storaged</title><link rel="stylesheet" href="/manual/manual.css">
<nav><a href="/manual/index.html">storaged manual</a>
· On Proxmox VE, type <code>storagectl</code> for storaged's command <code>pvesm</code>.</nav><main>${body}</main></html>
`;

/** Writes docs/NAME.md as manual/NAME.html: a management network often has no way to the internet. */
export const manual = (): Plugin => ({
  name: 'manual',
  generateBundle() {
    // The README's tables have the pages in the order in which people need them.
    const readme = readFileSync('../README.md', 'utf8');
    const place = (file: string) => readme.indexOf(`(docs/${file})`, readme.indexOf('## Documentation'));
    const files = readdirSync(DOCS, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.md') && dirname(file) !== 'dev/decisions')
      .sort((a, b) => place(a) - place(b));
    const emit = (name: string, source: string) =>
      this.emitFile({ type: 'asset', fileName: `manual/${name}`, source });
    const write = (file: string, text: string) => {
      const marked = converter(files, dirname(file));
      const title = /^# (.*)/m.exec(text)?.[1] ?? file;
      emit(file.replace('.md', '.html'), page(title, marked.parse(text, { async: false })));
      return `* [${title}](${file})`;
    };
    const entries = files.map((file) => write(file, read(file)));
    write('index.md', `# Contents\n\n${entries.join('\n')}`);
    emit('manual.css', readFileSync('tools/manual.css', 'utf8'));
  },
});
