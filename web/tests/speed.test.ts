// Measures and asserts no time: tests/bench/web_figures.py records the figures.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { setting } from './control';
import { control, expect, test } from './harness';
import { button, gone } from './locate';
import { timeOf } from './measure';

const RUNS = 5;

async function secondsOfCurl(page: Page, file: string) {
  const [cookie] = await page.context().cookies();
  const { stdout } = await promisify(execFile)('curl', [
    ...'-skf --noproxy * -o /dev/null -w %{time_total} -F content=iso -F sync=1'.split(' '),
    ...['-b', `PVEAuthCookie=${cookie?.value}`, '-F', `filename=@${file}`],
    `${setting('URL')}/api2/json/nodes/n1/storage/fast/upload`,
  ]);
  return Number(stdout);
}

/** From the first request after the click until the file is a volume. */
async function secondsOfPage(page: Page, file: string) {
  await page.goto('/storage/fast/iso');
  await button(page, 'Upload').click();
  await page.getByLabel('File', { exact: true }).setInputFiles(file);
  const [first, last] = await Promise.all([
    page.waitForRequest(/partial\?/),
    page.waitForResponse(/partial-rest/),
    page.getByRole('dialog').locator('[type=submit]').click(),
  ]);
  await gone(page.getByRole('list', { name: 'Upload' }));
  expect(last.ok()).toBe(true);
  const { startTime, responseStart } = last.request().timing();
  return (startTime + responseStart - first.timing().startTime) / 1000;
}

/** Until the page shows all these parts, with an empty cache. */
async function measureLoad(page: Page, name: string, target: number, address: string, parts: string[]) {
  const session = await page.context().newCDPSession(page);
  const times = [];
  while (times.length < RUNS) {
    await page.goto('about:blank');
    await session.send('Network.clearBrowserCache');
    const begun = Date.now();
    await page.goto(address, { waitUntil: 'commit' });
    times.push(Math.max(...(await Promise.all(parts.map((part) => timeOf(page, part))))) - begun);
  }
  await control('record', name, 'ms', times, target);
}

for (const roundTrip of [0, 40]) {
  test(`first page, ${roundTrip} ms`, async ({ page }) => {
    await control('link', 1000, roundTrip);
    await measureLoad(page, `first page, round trip ${roundTrip} ms`, 1000, '/', ['table a']);
  });

  test(`upload, ${roundTrip} ms`, async ({ page }) => {
    const mebibytes = 256;
    const name = `upload, 1 Gbit/s, round trip ${roundTrip} ms`;
    const file = await control<string>('make_file', 'speed.iso', mebibytes);
    const [speeds, ratios]: [number[], number[]] = [[], []];
    await control('link', 1000, roundTrip);
    while (ratios.length < RUNS) {
      const curl = await secondsOfCurl(page, file);
      speeds.push(mebibytes / curl);
      ratios.push(curl / (await secondsOfPage(page, file)));
    }
    await control('record', `${name}: curl, MiB/s`, 'MiB/s', speeds);
    await control('record', `${name}: page / curl`, 'x', ratios, 0.8, true);
  });
}

test('5000 volumes', async ({ page }) => {
  const parts = ['table a', 'td[data-label=Snapshots]:not(:empty)', 'td .state'];
  await control('link', 1000, 0);
  await control('make_many_snapshots');
  for (const tab of ['volumes', 'snapshots'])
    await measureLoad(page, `5000 volumes with snapshots, tab ${tab}`, 2000, `/storage/fast/${tab}`, parts);
});
