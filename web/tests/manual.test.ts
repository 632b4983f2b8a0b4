import { globSync, readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { checkAccessibility, expect, test } from './harness';
import { link, see } from './locate';

const FOLDER = new URL('../../build/web/manual/', import.meta.url);

async function search(page: Page, words: string) {
  await page.getByRole('searchbox').fill(words);
  await page.keyboard.press('Enter');
  await page.waitForURL(/search\.html\?q=/);
  await see(page.getByRole('status'), /./);
  return page.locator('.results a');
}

async function findsCodeCommandAndProperty(page: Page) {
  const cases = {
    GUEST_START_BLOCKED: 'The guest does not start.',
    'guest disk resize': 'storagectl guest disk resize <',
    'thin-step': 'Values: 8 to 65536. Default: 1024.',
  };
  for (const [words, text] of Object.entries(cases)) {
    const results = await search(page, words);
    await results.getByText(words, { exact: true }).first().click();
    await see(page.locator(':target + *'), text);
  }
}

test('every link, anchor and picture exists', () => {
  const files = new Set(globSync('**', { cwd: FOLDER }).map((file) => new URL(file, FOLDER).href));
  const pages = new Map(
    [...files]
      .filter((url) => url.endsWith('.html'))
      .map((url) => [url, readFileSync(new URL(url), 'utf8').replaceAll('&#39;', "'")]),
  );
  const exists = ({ origin, pathname, protocol, hash }: URL) => {
    const file = `file://${pathname}`;
    if (protocol === 'data:' || origin !== 'null') return true;
    return (
      files.has(file) && (!hash || pages.get(file)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`))
    );
  };
  const links = [...pages].flatMap(([url, html]) =>
    [...html.matchAll(/<\w+ [^>]*?(?:href|src|action)="([^"]*)"/g)].map(([, target = '']) => ({
      url,
      target,
    })),
  );
  expect(links.length).toBeGreaterThan(1000);
  expect(links.filter(({ url, target }) => !exists(new URL(target, url)))).toEqual([]);
  expect(
    [...pages].filter(([, html]) => /<style|<\w+ [^>]*style=|<script>/.test(html)).map(([url]) => url),
  ).toEqual([]);
});

test('the sidebar leads to a page with its pictures', async ({ visitor: page }) => {
  await page.goto('/manual/index.html');
  const sidebar = page.getByRole('navigation');
  await sidebar.getByText('Administration').click();
  await link(sidebar, 'Web interface').click();
  await see(sidebar.locator('[aria-current]'), 'Web interface');
  await page.waitForLoadState();
  const widths = await page
    .locator('img')
    .evaluateAll((all: HTMLImageElement[]) => all.map((img) => img.naturalWidth));
  expect(widths.length).toBeGreaterThan(5);
  expect(widths).not.toContain(0);
});

test('the search works under the content security policy', async ({ visitor: page }) => {
  await page.goto('/manual/howto/ha.html');
  await findsCodeCommandAndProperty(page);
  await see((await search(page, 'quorum devise')).first(), 'Quorum device');
  await checkAccessibility(page);
  expect(await (await search(page, '<img src=x> zzzzz')).count()).toBe(0);
  await see(page, 'No section has all words of "<img src=x> zzzzz".');
});

test('the search works without a server', async ({ visitor }) => {
  // The visitor's own page fails on any request that does not go to storaged.
  const page = await visitor.context().newPage();
  await visitor.context().setOffline(true);
  await page.goto(new URL('howto/ha.html', FOLDER).href);
  await findsCodeCommandAndProperty(page);
});

test('pages are readable in both themes, and fit a phone', async ({ visitor: page }) => {
  await page.setViewportSize({ width: 390, height: 800 });
  for (const [colorScheme, file] of [
    ['light', 'howto/arrays.html'],
    ['dark', 'man/storaged-nfs.7.html'],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    await page.goto(`/manual/${file}`);
    await checkAccessibility(page);
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
  }
});
