// See tests/web/test_ceph_quorum.py.
import { control, expect, test } from './harness';
import { button, rowWith, see } from './locate';

test('without quorum, pools are listed and not changed', async ({ page }) => {
  await page.goto('/ceph/pools');
  await see(rowWith(page, 'spare'), 'rbd');
  expect(await button(page, 'Create pool').isDisabled()).toBe(false);
  await control('lose_quorum');
  await expect
    .poll(() => button(page, 'Create pool').getAttribute('aria-description'), { timeout: 60_000 })
    .toMatch(/quorum/i);
  await button(page, 'Actions for spare').click();
  for (const name of [/^Edit/, /^Remove/])
    expect(await page.getByRole('menuitem', { name }).isDisabled()).toBe(true);
});
