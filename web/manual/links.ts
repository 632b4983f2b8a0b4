// Makes all links relative and leads them to HTML pages, so that the manual also works without a server.
import { posix } from 'node:path';
import { type Page, pageOf } from './pages.ts';

const PICTURE = /\.(png|svg)$/;

export const relative = (from: string, to: string) => posix.relative(posix.dirname(from), to);

/** A link to a file that is not part of the manual, such as a source file, becomes text. */
function followSources(page: Page, files: Set<string>): string {
  return page.html.replace(
    /<a href="([^":#]+)(#[^"]*)?">(.*?)<\/a>/gs,
    (link, path: string, section: string | undefined, text: string) => {
      if (PICTURE.test(path)) return link;
      const target = pageOf(posix.join(posix.dirname(page.file), path));
      return files.has(target)
        ? `<a href="${relative(page.file, target)}${section ?? ''}">${text}</a>`
        : text;
    },
  );
}

/** Links each mention of one of our manual pages, such as storaged-lvm(7), unless it is in a link or a heading. */
function linkManPages(html: string, from: string, files: Set<string>): string {
  return html.replace(
    /<(a|h1|pre)\b.*?<\/\1>|(?:<b>)?([\w.-]+)(?:<\/b>)?\((\d)\)/gs,
    (found, _, name?: string, section?: string) => {
      const target = `man/${name}.${section}.html`;
      return files.has(target) && target !== from
        ? `<a href="${relative(from, target)}">${found}</a>`
        : found;
    },
  );
}

export function withLinks(pages: Page[]): Page[] {
  const files = new Set(pages.map(({ file }) => file));
  return pages.map((page) => ({ ...page, html: linkManPages(followSources(page, files), page.file, files) }));
}
