// See tests/web/test_ceph.py.
import { checkAccessibility, checkView, control, expect, test } from './harness';
import { choose } from './keyboard';
import { button, field, gone, region, rowWith, see } from './locate';

test('Repair shows its evidence and changes only what the button names', async ({ page }) => {
  const card = region(page, 'POOL_APP_NOT_ENABLED');
  await page.goto('/ceph');
  await see(page, '1 check, all storages work');
  await see(rowWith(card, 'vm-old'), '2 of RBD, no others');
  await see(rowWith(card, 'exports'), 'not sure, left alone');
  await see(page, '1 of 1 in quorum');
  await checkView(page, 'ceph');
  expect(await control('pools')).toMatchObject({ 'vm-old': [], exports: [] });

  await button(card, 'Enable rbd on vm-old').click();
  await gone(rowWith(card, 'vm-old'));
  expect(await control('pools')).toMatchObject({ 'vm-old': ['rbd'], exports: [] });

  await button(card, 'Say what exports is for').click();
  await page.getByRole('combobox', { name: 'For', exact: true }).selectOption('cephfs');
  await button(page, 'Enable cephfs on exports').click();
  await see(page.getByRole('dialog'), 'objects of other applications than cephfs');
  await page.getByRole('combobox', { name: 'For', exact: true }).selectOption('rbd');
  await button(page, 'Enable rbd on exports').click();
  await see(page, 'Solved');

  // The refused attempt was read in its dialog, so only the list of tasks has it.
  await see(page.getByRole('contentinfo'), 'No task is running');
  await page.goto('/tasks');
  await page
    .getByRole('row')
    .filter({ hasText: 'Failed' })
    .getByRole('link', { name: 'Repair Ceph' })
    .click();
  await see(region(page, 'Task').getByRole('status'), 'other applications');
  await page.getByRole('link', { name: 'Try again' }).click();
  await see(page, 'Ceph reports no problems');
});

test('pools are created, changed and removed', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  async function remove(pool: string) {
    await choose(button(page, `Actions for ${pool}`), 'Remove');
    await field(dialog, `Type ${pool} to confirm`).fill(pool);
    await button(dialog, `Remove ${pool}`).click();
  }
  await page.goto('/ceph/pools');
  await see(rowWith(page, 'exports'), 'rbd');
  await checkView(page, 'pools');
  await button(page, 'Create pool').click();
  await field(dialog, 'Name').fill('fast');
  await checkAccessibility(page);
  await button(dialog, 'Create pool').click();
  await gone(dialog);
  expect(await control('pools')).toMatchObject({ fast: ['rbd'] });

  await choose(button(page, 'Actions for fast'), 'Edit');
  const minimum = field(dialog, 'Copies needed for writing');
  expect(await button(dialog, 'Change fast').isDisabled()).toBe(true);
  await field(dialog, 'Copies').fill('2');
  await minimum.fill('2');
  await see(dialog, 'More than 1 would stop its guests');
  expect(await button(dialog, 'Change fast').isDisabled()).toBe(true);
  await minimum.fill('1');
  await button(dialog, 'Change fast').click();
  await see(rowWith(page, 'fast'), /^2$/);
  await choose(button(page, 'Actions for fast'), 'Edit');
  await minimum.fill('2');
  await field(dialog, 'Type fast to confirm').press('Escape');
  await gone(dialog);

  await remove('fast');
  await gone(dialog);
  expect(await control('pools')).not.toHaveProperty('fast');
  await choose(button(page, 'Actions for rbd'), 'Remove');
  await see(dialog, 'The storages on it are removed, too: ceph-vm');
});

test('when the monitors are gone the last figures stay', async ({ page }) => {
  await page.goto('/ceph');
  await see(page, '1 of 1 up');
  await control('kill_monitor');
  await see(page.getByRole('alert'), '127.0.0.1');
  await see(page, 'Last known');
  await see(page, '1 of 1 up');
});
