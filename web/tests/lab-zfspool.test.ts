// The pool is in tests/lab/scenarios/lab_zfspool.py.
import { test } from './harness';
import { choose } from './keyboard';
import { button, row, see } from './locate';

test('a dataset of a local pool', async ({ page }) => {
  await page.goto('/storage');
  await choose(button(page, 'Add'), /^ZFS pool/);
  await page.getByRole('radio', { name: 'tank/web' }).check();
  await see(page, 'n1 can use it');
  await button(page, 'Add storage').click();
  await see(row(page, 'web'), /^Active/);
});
