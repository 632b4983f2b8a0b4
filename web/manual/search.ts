// The script of the search page. It searches in the browser, in the sections that sections.js has defined.
import MiniSearch from 'minisearch';
import type { Section } from './sections.ts';

declare const manualSections: Section[];

const MAX_RESULTS = 40;
const EXCERPT_LENGTH = 240;
/** An administrator most likely wants a task, and least likely a route of the API or a page for developers. */
const WEIGHTS: [RegExp, number][] = [
  [/^(start|howto|troubleshooting)/, 1.5],
  [/^(dev\/|news|reference\/api|man\/(pvecm|pveum|ha-manager))/, 0.4],
];

const weightOf = (id: number) =>
  WEIGHTS.find(([pages]) => pages.test(manualSections[id]?.url ?? ''))?.[1] ?? 1;

function createIndex() {
  const index = new MiniSearch({
    fields: ['heading', 'page', 'text'],
    searchOptions: {
      combineWith: 'AND',
      prefix: (term) => term.length > 2,
      fuzzy: (term) => (term.length > 5 ? 1 : false),
      boost: { heading: 5, page: 1.5 },
      boostDocument: weightOf,
    },
  });
  index.addAll(manualSections.map((section, id) => ({ ...section, id })));
  return index;
}

function element(tag: string, ...children: (Node | string)[]) {
  const node = document.createElement(tag);
  node.append(...children);
  return node;
}

/** The text around the first match, with all matches marked. */
function excerpt(text: string, terms: string[]): HTMLElement {
  const words = new RegExp(`(?<![a-z\\d])(${terms.map((term) => term.replace(/\W/g, '.')).join('|')})`, 'i');
  const first = text.search(words);
  const start = first > EXCERPT_LENGTH / 2 ? text.indexOf(' ', first - EXCERPT_LENGTH / 4) + 1 : 0;
  const parts = text
    .slice(start, start + EXCERPT_LENGTH)
    .split(words)
    .map((part, i) => (i % 2 ? element('mark', part) : part));
  return element('p', start ? '… ' : '', ...parts, start + EXCERPT_LENGTH < text.length ? ' …' : '');
}

function resultItem(section: Section, terms: string[]): HTMLElement {
  const link = element('a', section.heading);
  link.setAttribute('href', section.url);
  const place = section.level > 1 ? element('small', section.page) : '';
  return element('li', link, ' ', place, excerpt(section.text, terms));
}

function summary(query: string, count: number): string {
  if (!query.trim()) return 'Type a word, a command or a code into the search field.';
  if (!count) return `No section has all words of "${query}".`;
  return count > MAX_RESULTS ? `The best ${MAX_RESULTS} of ${count} sections:` : `Sections found: ${count}`;
}

function show(index: MiniSearch, query: string) {
  const found = index.search(query);
  const items = found.slice(0, MAX_RESULTS).flatMap(({ id, terms }) => {
    const section = manualSections[id as number];
    return section ? [resultItem(section, terms)] : [];
  });
  document.querySelector('[role=status]')?.replaceChildren(summary(query, found.length));
  document.querySelector('.results')?.replaceChildren(...items);
}

const field = document.querySelector('input');
if (field) {
  const index = createIndex();
  field.value = new URLSearchParams(location.search).get('q') ?? '';
  field.addEventListener('input', () => {
    history.replaceState(null, '', `?${new URLSearchParams({ q: field.value })}`);
    show(index, field.value);
  });
  field.focus();
  show(index, field.value);
}
