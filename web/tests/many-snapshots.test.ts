// 5000 volumes with two snapshots each; see tests/web/test_content.py. Times are printed, not asserted.
import { test } from './harness';
import { row, see } from './locate';
import { timeOf } from './measure';

for (const tab of ['volumes', 'snapshots']) {
  test(`the tab of the ${tab} is usable before all snapshots are counted`, async ({ page }) => {
    let release = () => {};
    const released = new Promise<void>((resolve) => (release = resolve));
    await page.route(/start=200/, (route) => released.then(() => route.continue()));
    const begun = Date.now();
    await page.goto(`/storage/fast/${tab}`, { waitUntil: 'commit' });
    const times = await Promise.all(
      ['table a', 'td[data-label=Snapshots]:not(:empty)', 'td .state'].map(
        async (part) => (await timeOf(page, part)) - begun,
      ),
    );
    console.log(`${tab}, with an empty cache: rows, snapshots and guests after ${times.join(', ')} ms`);
    await see(row(page, 'vm-100-disk-0.qcow2'), /^2$/);
    release();
    await page.locator('table[aria-rowcount="5001"]').waitFor();
    console.log(`all rows after ${Date.now() - begun} ms`);
  });
}
