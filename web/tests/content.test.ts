// Disks, backups, settings and alarms, by keyboard. The scene is in tests/web/test_content.py.
import type { Page } from 'playwright-core';
import type { StorageType, Volume } from '../src/api/types';
import { reasonTexts } from '../src/i18n/reason-texts';
import { labels } from '../src/views/add/texts';
import { checkThemes, checkView, control, expect, logIn, test } from './harness';
import { choose, press, type } from './keyboard';
import { button, field, focused, gone, link, problems, row, see } from './locate';

const backup = (day: number) => `vzdump-qemu-104-2026_01_0${day}-02_00_00.vma.zst`;
const menu = (page: Page, name: string) => button(page, `Actions for ${name}`);
const select = (page: Page, name: string) =>
  press(page.getByRole('checkbox', { name: `Select ${name}` }), 'Space');
const stored = async (content: string) =>
  (await control<Volume[]>('api', 'GET', '/nodes/n1/storage/fast/content', { content }))
    .map(({ volid }) => volid.replace(/.*\//, ''))
    .sort();

test('the first login takes one command', async ({ visitor: page }) => {
  await control('pvesm', 'user', 'add', 'first@pve', '--role', 'Administrator', '--password', 'long enough');
  await logIn(page, 'first@pve', 'long enough');
  await choose(button(page, 'Add'), /^Directory/);
  await focused(field(page, 'Path'));
});

test('each reason is translated, and each property has a label', async () => {
  const values = (text = '') => new Set(text.match(/\{\w+\}/g));
  for (const { code, text } of await control<{ code: string; text: string }[]>('api', 'GET', '/messages')) {
    expect
      .soft(
        reasonTexts[code]
          ?.slice(0, 3)
          .map((other) => [...values(other)].filter((name) => !values(text).has(name))),
        code,
      )
      .toEqual([[], [], []]);
  }
  const { types } = await control<{ types: StorageType[] }>('api', 'GET', '/schema');
  const names = types
    .filter(({ plugin, type }) => plugin && type !== 'example')
    .flatMap(({ properties }) => properties.map(({ name }) => name));
  expect(names.filter((name) => !labels.has(name))).toEqual([]);
});

test("disks know their guests, and a guest's configuration stays right", async ({ page }) => {
  const dialog = page.getByRole('dialog');
  await page.goto('/storage/fast');
  await see(row(page, 'vm-104-disk-0.qcow2'), 'virtio0, runs on n1');
  await see(row(page, 'vm-117-disk-0.qcow2'), 'scsi0, stopped');
  await see(row(page, 'vm-117-disk-1.qcow2'), 'unused');
  await checkThemes(page, 'disks');
  await press(menu(page, 'vm-104-disk-0.qcow2'));
  await page.getByRole('menuitem', { name: /^Rename.*In use by 104 erp/, disabled: true }).waitFor();
  await page.getByRole('menuitem', { name: /^Remove.*virtio0 of 104 erp/, disabled: true }).waitFor();
  await page.locator('[role=menuitem]:focus').press('Escape');

  await choose(menu(page, 'vm-117-disk-0.qcow2'), 'Rename');
  await see(dialog, 'scsi0 of 117 build');
  await press(field(dialog, 'Name'));
  await type(field(dialog, 'Name'), 'vm-117-boot.qcow2\n');
  await see(row(page, 'vm-117-boot.qcow2'), 'scsi0, stopped');
  expect(await control('conf', 117)).toContain('scsi0: fast:117/vm-117-boot.qcow2');

  await select(page, 'all');
  await press(button(page, 'Remove…'));
  await see(dialog, 'Stays. It is scsi0 of 117 build');
  await checkThemes(page, 'remove-many');
  await type(field(dialog, 'Type fast to confirm'), 'fast\n');
  await gone(dialog);
  expect(await stored('images')).toEqual(['vm-104-disk-0.qcow2', 'vm-117-boot.qcow2']);
});

test('backups get notes and protection, and are pruned as the preview says', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  await page.goto('/storage/fast');
  await press(link(page, 'Backups 7'));
  await choose(menu(page, backup(1)), 'Notes');
  await type(field(dialog, 'Notes'), 'Year-end close');
  await press(button(dialog, 'Save'));
  await see(row(page, backup(1)), 'Year-end close');
  await choose(menu(page, backup(1)), 'Protect');
  await see(row(page, backup(1)), 'Protected');
  for (const day of [2, 3]) await select(page, backup(day));
  await checkThemes(page, 'backups');
  await press(button(page, 'Remove…'));
  await press(button(dialog, 'Remove 2 volumes'));
  await link(page, 'Backups 5').waitFor();

  await press(button(page, 'Prune…'));
  await type(dialog.getByLabel('Latest'), '2');
  await button(dialog, 'Remove 2 backups').waitFor();
  await checkView(page, 'prune');
  const [, ...words] = (await dialog.locator('code').innerText()).split(' ');
  expect((await control<string>('pvesm', ...words, '--dry-run', '1')).match(/ remove$/gm)).toHaveLength(2);
  await control('back_up', 8);
  await press(button(dialog, 'Remove 2 backups'));
  await see(dialog, 'nothing was removed');
  await press(button(dialog, 'Remove 3 backups'));
  await gone(dialog);
  expect(await stored('backup')).toEqual([1, 7, 8].map(backup));

  await page.goto(`/storage/fast/volumes/backup%2F${backup(7)}`);
  await see(page, `fast:backup/${backup(7)}`);
});

test('retention and limits are fields, and edits outlast a look at another tab', async ({ page }) => {
  await page.goto('/storage/fast/settings');
  await press(button(page, 'More options…'));
  await type(page.getByRole('spinbutton', { name: 'Move' }), '2.1');
  await type(page.getByLabel('Daily'), '7');
  await checkThemes(page, 'more-options');
  await press(link(page, /^Disks/));
  await press(link(page.getByRole('main'), 'Settings'));
  await press(button(page, 'Save'));
  await see(page, 'Saved.');
  expect(await control('api', 'GET', '/storage/fast')).toMatchObject({
    'prune-backups': 'keep-daily=7',
    bwlimit: 'move=2151',
  });
});

test('an alarm stands with its problem, and is acknowledged', async ({ page }) => {
  await control('api', 'PUT', '/cluster/monitor', { interval: 1, delay: 0 });
  await page.goto('/storage');
  await see(row(page, 'tiny'), '10 MiB free');
  await control('fill', 'tiny/filler', 9);
  await see(page, 'Nobody is notified');
  await checkThemes(page, 'alarm');
  await press(button(page, 'Acknowledge: tiny is 90 % full'));
  await see(problems(page), 'Acknowledged by admin@pve');
  await link(page, /^Storage.*Needs attention: ?1$/).waitFor();
  expect(await control('api', 'GET', '/cluster/alarms')).toMatchObject([
    { acknowledged: { user: 'admin@pve' } },
  ]);
  await control('unlink', 'tiny/filler');
  await gone(problems(page));
});
