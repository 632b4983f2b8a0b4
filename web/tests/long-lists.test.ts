// The scene is in tests/web/test_one_node.py. Times are printed, not asserted.
import { expect, test } from './harness';
import { link } from './locate';
import { frameTimes, median, startCpuClock } from './measure';

const LISTS = [
  { what: 'storages', count: 1000, address: '/storage?sort=1', last: 's998' },
  { what: 'volumes', count: 10_000, address: '/storage/fast', last: 'vm-1099-disk-9.raw' },
];

for (const { what, count, address, last } of LISTS) {
  test(`of ${count} ${what}, only those in sight are rendered`, async ({ page }) => {
    await page.goto(address);
    await page.locator(`table[aria-rowcount="${count + 1}"]`).waitFor();
    const cpuTime = await startCpuClock(page);
    const times = await frameTimes(page);
    const cpu = Math.round((await cpuTime()) / times.length);
    console.log(`scrolling ${count} ${what}: ${median(times)} ms a frame, ${cpu} ms of CPU time`);
    await page.getByRole('main').evaluate((main) => main.scrollTo(0, main.scrollHeight));
    await link(page, last).waitFor();
    expect(await page.getByRole('row').count()).toBeLessThan(60);
  });
}

test('the address of a volume scrolls to it', async ({ page }) => {
  await page.goto('/storage/fast/volumes/700%2Fvm-700-disk-3.raw');
  const details = page.getByText('fast:700/vm-700-disk-3.raw');
  await expect
    .poll(() => details.evaluate((element) => Math.floor(element.getBoundingClientRect().top / innerHeight)))
    .toBe(0);
});
