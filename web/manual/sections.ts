// Splits a page at its headings, for the search and for the sidebar.
import { markdown } from './markdown.ts';
import type { Page } from './pages.ts';

export interface Section {
  /** The page's file, with the heading's anchor. */
  url: string;
  page: string;
  heading: string;
  level: number;
  text: string;
}

const plain = (html: string) =>
  html
    .replace(/<[^>]*>/g, '')
    .replace(/&#?\w+;/g, markdown.utils.unescapeAll)
    .replace(/\s+/g, ' ')
    .trim();

export function sectionsOf({ file, title, html }: Page): Section[] {
  const parts = html.matchAll(/<h([1-4])\b([^>]*)>(.*?)<\/h\1>(.*?)(?=<h[1-4]\b|$)/gs);
  return [...parts].map(([, level, attributes = '', heading = '', body = '']) => ({
    url: level === '1' ? file : `${file}#${/ id="([^"]*)"/.exec(attributes)?.[1] ?? ''}`,
    page: title,
    heading: plain(heading),
    level: Number(level),
    text: plain(body),
  }));
}
