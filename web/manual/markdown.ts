// Renders the manual's Markdown so that the links which work in the repository also work in the HTML pages.
import MarkdownIt from 'markdown-it';
import anchor from 'markdown-it-anchor';

/** As GitHub makes them, which the links in the manual rely on. */
const anchorOf = (heading: string) =>
  heading
    .toLowerCase()
    .replace(/[^\w\- ]/g, '')
    .replaceAll(' ', '-');

export const markdown = new MarkdownIt().use(anchor, {
  slugify: anchorOf,
  tabIndex: false,
  permalink: anchor.permalink.headerLink(),
});
