// n3 leaves the cluster. The scene is in tests/web/test_separate_node.py.
import type { Page } from 'playwright-core';
import { setting } from './control';
import { checkAccessibility, checkView, control, expect, logIn, test } from './harness';
import { press, type } from './keyboard';
import { button, choose, confirm, field, link, problems, region, rowWith, see } from './locate';

async function begin(page: Page) {
  await logIn(page, 'root@pam');
  await page.goto('/nodes/n3');
  await press(button(page, 'Separate…'));
}

async function describeStorage(page: Page) {
  const kind = page.getByRole('combobox', { name: 'Storage of its own' });
  await kind.getByRole('option', { name: 'New: Directory' }).waitFor({ state: 'attached' });
  await press(kind, 'Home');
  while ((await kind.inputValue()) !== 'dir') await page.keyboard.press('ArrowDown');
  await type(field(page, 'Path'), '/mnt/pve/solo');
  await see(region(page, 'Plan'), 'Nothing blocks the separation');
}

test('a volume moves on the node of its guest', async ({ page }) => {
  await page.goto('/storage/sh');
  await choose(page, 'vm-200-disk-0.raw', 'Move');
  await page.getByRole('radio', { name: /^second / }).check();
  await see(page, 'n2 copies the volume');
  await page.getByLabel('Remove the old volume').check();
  await confirm(page);
  await control('check_moved_on_n2');
});

test('a separation is planned, begun and taken back; an administrator can only watch', async ({
  visitor: page,
}) => {
  await begin(page);
  await page.getByRole('combobox', { name: 'Storage', exact: true }).selectOption('local');
  await see(region(page, 'Plan'), 'add that content type to the storage');
  expect(await button(page, 'Prepare storage').isDisabled()).toBe(true);
  await describeStorage(page);
  await checkView(page, 'separate-plan');
  await press(button(page, 'Prepare storage'));
  await see(page, 'Next: Move disks');

  await logIn(page);
  await page.goto('/cluster');
  await see(page, 'Votes online: 3 of 3');
  await link(problems(page).getByRole('listitem').filter({ hasText: 'separation of n3' }), 'Show').click();
  for (const name of ['Move disks', 'Take all back…', 'Isolate n3…']) {
    expect(await button(page, name).getAttribute('aria-description')).toBe(
      'Only root@pam may separate a node',
    );
  }

  await begin(page);
  await press(button(page, 'Take all back…'));
  await press(button(page, 'Take all back'));
  await region(page, 'Plan').waitFor();
  await control('check_undone');
  await press(link(page, /^Storage/).first());
  await see(rowWith(page, 'local'), 'Active');
  await expect
    .poll(() =>
      page
        .getByRole('listitem')
        .filter({ hasText: /separation|solo/ })
        .count(),
    )
    .toBe(0);
});

test('a node is separated while its guest runs, by keyboard', async ({ visitor: page }) => {
  await control('start_guest');
  await begin(page);
  await describeStorage(page);
  await control('hold_volume');
  await press(button(page, 'Check again'));
  await press(button(region(page, 'Plan'), 'Deactivate on n3…'));
  await confirm(page);
  await see(region(page, 'Plan'), 'Nothing blocks the separation');
  for (const name of ['Prepare storage', 'Move disks', 'Detach shared storages'])
    await press(button(page, name));
  const detach = page.getByRole('listitem').filter({ hasText: '4. Detach' });
  await see(detach, 'Needs your action');
  await see(detach, /^sh: to do by hand/);
  await press(button(page, 'Verify'));
  await see(page, 'Failed: Verify');
  await page.reload();
  await see(page, '2 of 2 moved to solo');
  await rowWith(page, 'not refused').getByRole('rowheader', { name: /^sh/ }).waitFor();
  expect(await button(page, 'Isolate n3…').isDisabled()).toBe(true);
  await checkView(page, 'separate');

  await control('revoke');
  await press(button(page, 'Try again'));
  await press(button(page, 'Isolate n3…'));
  expect(await button(page, 'Isolate n3').isDisabled()).toBe(true);
  await type(field(page, 'Type n3 to confirm'), 'n3');
  await checkAccessibility(page);
  await page.keyboard.press('Enter');
  await control('check_separated');

  // The cluster has replaced the key that signs tickets.
  await type(page.getByLabel('Password'), setting('PASSWORD'));
  await page.keyboard.press('Enter');
  await see(page.getByRole('status'), 'n3 has left the cluster');
  await checkAccessibility(page);
  await press(link(page.getByRole('main'), 'Cluster'));
  await see(page, 'Votes online: 2 of 2');
});
