import axe from 'axe-core';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pixelmatch from 'pixelmatch';
import type { Locator, Page } from 'playwright-core';
import { PNG } from 'pngjs';
import { expect } from 'vitest';
import { setting } from './control';

/** How many pixels may differ: a few lines of text. */
const TOLERANCE = 4000;

/** Colours in the middle of a transition would be taken for poor contrast. */
const finishAnimations = (page: Page) =>
  page.evaluate(() => {
    for (const animation of document.getAnimations()) {
      if (animation.effect?.getComputedTiming().endTime !== Infinity) animation.finish();
    }
  });

/** Fails on serious and critical findings of axe. */
export async function checkAccessibility(page: Page) {
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(axe.source);
  await finishAnimations(page);
  const violations = await page.evaluate<axe.Result[]>(
    'axe.run({ resultTypes: ["violations"] }).then((results) => results.violations)',
  );
  const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
  expect(
    serious.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}: ${node.failureSummary}`)),
  ).toEqual([]);
}

/** Runs axe in both themes, and keeps a picture of each for a person to look at. */
export async function checkThemes(page: Page, name: string) {
  const schemes: ('dark' | 'light')[] = ['dark', 'light'];
  // The page ends in the theme that it had.
  if (await page.locator('html.pf-v6-theme-dark').count()) schemes.reverse();
  for (const colorScheme of schemes) {
    await page.emulateMedia({ colorScheme });
    await page
      .locator(colorScheme === 'dark' ? 'html.pf-v6-theme-dark' : 'html:not(.pf-v6-theme-dark)')
      .waitFor();
    await checkAccessibility(page);
    await page.screenshot({ path: join(setting('FAILURES'), `${name}-${colorScheme}.png`) });
  }
}

/** Checks both themes, and that nothing sticks out at a phone's width. */
export async function checkLooks(page: Page, name: string) {
  const size = page.viewportSize();
  await checkThemes(page, name);
  await page.setViewportSize({ width: 390, height: 800 });
  await finishAnimations(page);
  await page.screenshot({ path: join(setting('FAILURES'), `${name}-phone.png`) });
  const overflows = await page
    .locator('main, .dialog')
    .evaluateAll((parts) => parts.map((part) => part.scrollWidth - part.clientWidth));
  expect(overflows.filter(Boolean)).toEqual([]);
  if (size) await page.setViewportSize(size);
}

/** Paints the reference over what depends on the time or the machine. */
async function mask(page: Page, actual: PNG, reference: PNG) {
  const boxes = await page
    .locator('time, .varies')
    .evaluateAll((elements) =>
      elements.map((element) => element.getBoundingClientRect().toJSON() as DOMRect),
    );
  const clamp = (value: number, max: number) => Math.min(Math.max(Math.round(value), 0), max);
  for (const { left, top, right, bottom } of boxes) {
    const [x, y] = [clamp(left - 16, actual.width), clamp(top - 2, actual.height)];
    PNG.bitblt(
      reference,
      actual,
      x,
      y,
      clamp(right + 16, actual.width) - x,
      clamp(bottom + 2, actual.height) - y,
      x,
      y,
    );
  }
}

const capture = async (part: Page | Locator) =>
  PNG.sync.read(await part.screenshot({ animations: 'disabled' }));
const save = (file: string | URL, image: PNG) =>
  writeFileSync(file, PNG.sync.write(image, { colorType: 2, filterType: 0, deflateStrategy: 0 }));

async function difference(page: Page, reference: PNG, name: string, part?: Locator): Promise<number> {
  const actual = await capture(part ?? page);
  const { width, height } = reference;
  if (actual.width !== width || actual.height !== height) return width * height;
  if (!part) await mask(page, actual, reference);
  const pixels = pixelmatch(actual.data, reference.data, undefined, width, height, { threshold: 0.15 });
  if (pixels > TOLERANCE) save(join(setting('FAILURES'), `${name}.png`), actual);
  return pixels;
}

/**
 * Checks both themes, and compares the page, or a part, with docs/web/NAME.png, which UPDATE_SCREENSHOTS=1 rewrites.
 * Each Chromium draws a little differently, so a difference fails only with COMPARE_SCREENSHOTS=1.
 */
export async function checkView(page: Page, name: string, part?: Locator) {
  const file = new URL(`../../docs/web/${name}.png`, import.meta.url);
  await page.mouse.move(0, 0);
  await page.locator('.loading').first().waitFor({ state: 'detached' });
  await checkThemes(page, name);
  if (process.env.UPDATE_SCREENSHOTS) return save(file, await capture(part ?? page));
  const reference = PNG.sync.read(readFileSync(file));
  if (!process.env.COMPARE_SCREENSHOTS) {
    const pixels = await difference(page, reference, name, part);
    if (pixels > TOLERANCE) process.stdout.write(`${name}.png differs in ${String(pixels)} pixels\n`);
    return;
  }
  await expect
    .poll(() => difference(page, reference, name, part), { message: `${name}.png`, interval: 1000 })
    .toBeLessThanOrEqual(TOLERANCE);
}
