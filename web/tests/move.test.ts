// Moving volumes. The scene is in tests/web/test_one_node.py.
import type { Page } from 'playwright-core';
import { checkAccessibility, checkView, control, expect, logIn, test } from './harness';
import * as keyboard from './keyboard';
import { button, choose, confirm, field, gone, link, row, see } from './locate';

const target = (page: Page, name: string) => page.getByRole('radio', { name: new RegExp(`^${name} `) });

test('a disk moves with its snapshot, by keyboard', async ({ page }) => {
  const name = 'vm-101-disk-0.qcow2';
  const dialog = page.getByRole('dialog');
  await page.goto('/storage/fast');
  await keyboard.choose(button(page, `Actions for ${name}`), /^Move/);
  await see(dialog, 'Does not hold this content type');
  await see(dialog, /^Not enough space/);
  expect(await dialog.getByRole('radio', { disabled: false }).count()).toBe(1);
  expect(await button(dialog, 'Move').isDisabled()).toBe(true);
  await keyboard.press(target(page, 'large'), 'Space');
  await see(dialog, 'Its snapshots move with it');
  await checkView(page, 'move', dialog);
  await keyboard.press(button(dialog, 'Move to large'));
  await gone(dialog);
  await see(row(page, name), 'Old copy: moved to large');
  expect(await control('has_pattern', `large:101/${name}`, 1)).toBe(true);
  expect(
    await control('api', 'GET', '/nodes/n1/storage/large/snapshot', { volume: `large:101/${name}` }),
  ).toMatchObject([{ name: 'installed' }]);
});

test('a slow move is followed and stopped', async ({ page }) => {
  await page.goto('/storage/fast');
  await choose(page, 'vm-102-disk-0.qcow2', 'Move');
  await target(page, 'large').check();
  await field(page, 'Bandwidth limit (MiB/s)').fill('slow');
  await button(page, 'Move to large').click();
  await page.locator('[name=bwlimit][aria-invalid=true]').fill(String(8 / 1024));
  await button(page, 'Move to large').click();
  await page.getByRole('dialog').getByRole('progressbar', { name: 'Move volume' }).waitFor();
  await link(page, 'Show task').click();
  await button(page, 'Stop').click();
  await see(page, /^Stopped/);
  await expect.poll(() => control('pvesm', 'list', 'large')).not.toContain('vm-102');
  expect(await control('has_pattern', 'fast:102/vm-102-disk-0.qcow2', 1)).toBe(true);
});

test('a running guest loses its snapshots only with consent', async ({ page }) => {
  const name = 'vm-100-disk-0.qcow2';
  await control('start_guest', `fast:100/${name}`);
  await page.goto('/storage/fast');
  await choose(page, name, 'Move');
  await target(page, 'large').check();
  await see(page, 'The guest keeps running');
  expect(await button(page, 'Move to large').isDisabled()).toBe(true);
  await page.getByLabel('Move without the snapshots: installed').check();
  await page.getByLabel('Remove the old volume').check();
  expect(await button(page, 'Move to large').isDisabled()).toBe(true);
  await checkAccessibility(page);
  await confirm(page, { [`Type ${name} to confirm`]: name });
  await gone(row(page, name));
  await control('check_guest', `large:100/${name}`);
});

test('without the privilege, Move is grey and says why', async ({ visitor: page }) => {
  await control('set_rights', 'acl:1:/vms:tenant@pve:PVEVMAdmin:\n');
  await logIn(page, 'tenant@pve');
  await page.goto('/storage/fast');
  await button(page, 'Actions for vm-102-disk-0.qcow2').click();
  await see(
    page.getByRole('menuitem', { name: /^Move/, disabled: true }),
    'Needs Datastore.Allocate on /storage/fast',
  );
});
