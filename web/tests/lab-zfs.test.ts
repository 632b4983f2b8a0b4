// The server is in tests/lab/scenarios/lab_zfs.py.
import { control, test } from './harness';
import { choose } from './keyboard';
import { button, field, row, see } from './locate';

test('a ZFS server', async ({ page }) => {
  const { portal, target, pool } = await control<Record<'portal' | 'target' | 'pool', string>>('facts');
  await page.goto('/storage');
  await choose(button(page, 'Add'), /^ZFS over iSCSI/);
  await field(page, 'Portal').first().fill(portal);
  await page.getByRole('radio', { name: target }).check();
  await field(page, 'Pool').fill(pool);
  await see(page, 'n1 can use it');
  await button(page, 'Add storage').click();
  await see(row(page, 'zfs'), /^Active/);
});
