// The target is in tests/lab/scenarios/lab_nvme_array.py.
import { control, expect, test } from './harness';
import { choose } from './keyboard';
import { button, field, see } from './locate';

test('from a portal to its namespaces', async ({ page }) => {
  const { portal, target } = await control<Record<'portal' | 'target', string>>('facts');
  await page.goto('/storage');
  await choose(button(page, 'Add'), /^NVMe/);
  await field(page, 'Portal').first().fill(portal);
  await page.getByRole('radio', { name: target }).check();
  await see(page, 'n1 can use it');
  await button(page, 'Log in and continue').click();
  await expect.poll(() => page.getByRole('table').getByRole('radio').count()).toBe(3);
});
