// The sidebar has the groups and the order of docs/README.md, and the pages that exist only in a build.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CONTENTS, DOCS, NEWS, type Page, pageOf } from './pages.ts';

interface Entry {
  title: string;
  file: string;
}

export interface Group {
  title: string;
  entries: Entry[];
}

const LOOK_UP: Group = {
  title: 'Look up',
  entries: [
    { title: 'Commands', file: 'man/storagectl.1.html' },
    { title: 'Properties of storages', file: 'reference/properties.html' },
    { title: 'News', file: NEWS },
  ],
};

function listedGroups(): Group[] {
  const [, ...groups] = readFileSync(join(DOCS, CONTENTS), 'utf8').split(/^## /m);
  return groups.map((group) => ({
    title: group.slice(0, group.indexOf('\n')),
    entries: [...group.matchAll(/^\* \[(.+?)\]\((\S+)\)/gm)].map(([, title = '', source = '']) => ({
      title,
      file: pageOf(source),
    })),
  }));
}

export function sidebarOf(pages: Page[]): Group[] {
  const groups = listedGroups();
  const manPages = pages
    .filter(({ file }) => file.startsWith('man/') && !LOOK_UP.entries.some((entry) => entry.file === file))
    .map(({ title, file }) => ({ title, file }))
    .sort((a, b) => a.title.localeCompare(b.title, 'en'));
  // The last group is for developers, and stays last.
  return groups.toSpliced(-1, 0, LOOK_UP, { title: 'Manual pages', entries: manPages });
}
