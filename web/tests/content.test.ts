// Disks, backups, settings and alarms, by keyboard. The scene is in tests/web/test_content.py.
import type { Page } from 'playwright-core';
import type { StorageType, Volume } from '../src/api/types';
import { labels } from '../src/views/add/texts';
import { act } from './forms';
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

test('each property has a label', async () => {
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
  await control('pvesm', 'notify', 'add', 'script', 'off', '--path', '/bin/true', '--disable', '1');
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

test('notes keep all their lines', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  const route = `/nodes/n1/storage/fast/content/backup/${backup(7)}`;
  await control('api', 'PUT', route, { notes: 'one\ntwo\nthree' });
  await page.goto(`/storage/fast/volumes/backup%2F${backup(7)}`);
  await see(page, 'one two three');
  await choose(menu(page, backup(7)), 'Notes');
  await press(field(dialog, 'Notes'), 'Control+End');
  await page.keyboard.type('!');
  await press(button(dialog, 'Save'));
  await gone(dialog);
  await see(page, 'one two three!');
  expect(await control('api', 'GET', route)).toMatchObject({ notes: 'one\ntwo\nthree!' });
});

test("the doctor's findings join the first page, which does not wait for them", async ({ page }) => {
  await control('write_conf', 120, 'scsi0: fast:120/vm-120-disk-0.raw\n');
  await page.route('**/cluster/doctor*', async (route) => {
    await see(row(page, 'fast'), /^Active/);
    await see(page, 'Checks are still running');
    await route.continue();
  });
  await page.goto('/storage');
  await see(problems(page), /Guest 120 .* no such volume/);
  await see(page, 'Need attention 1');
  for (const view of ['Storage', 'Cluster'])
    await link(page, new RegExp(`^${view}.*attention: ?1$`)).waitFor();
  await control('write_conf', 120, 'name: empty\n');
});

test('a guest keeps its snapshots and owns its disks', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  const name = 'vm-121-disk-0.qcow2';
  const volid = `fast:121/${name}`;
  await control('pvesm', 'alloc', 'fast', '121', name, '16M');
  for (const snapshot of ['pre', 'loose']) await control('pvesm', 'snapshot', 'add', volid, snapshot);
  await control('write_conf', 121, `parent: pre\nscsi0: ${volid}\n\n[pre]\nscsi0: ${volid}\n`);
  await page.goto(`/storage/fast/volumes/121%2F${name}`);
  await expect.poll(() => button(page, 'Remove: loose').isEnabled()).toBe(true);
  for (const verb of ['Remove', 'Roll back'])
    expect(await button(page, `${verb}: pre`).isDisabled()).toBe(true);
  await choose(menu(page, name), 'Rename');
  await type(field(dialog, 'Guest ID'), '117');
  await see(dialog, 'It is scsi0 of 121');
  expect(await button(dialog, 'Rename').isDisabled()).toBe(true);
});

test("a guest's disk grows in its configuration, too, and becomes no template", async ({ page }) => {
  const name = 'vm-122-disk-0.raw';
  await control('pvesm', 'alloc', 'fast', '122', name, '16M');
  await control('write_conf', 122, `scsi0: fast:122/${name},size=16M\n`);
  await page.goto('/storage/fast');
  await see(row(page, name), 'scsi0, stopped');
  await choose(menu(page, name), 'Resize');
  await type(page.getByRole('dialog').getByRole('textbox'), '1\n');
  await gone(page.getByRole('dialog'));
  expect(await control('conf', 122)).toContain('size=1040M');
  await press(menu(page, name));
  await page.getByRole('menuitem', { name: /^Convert to template.*scsi0 of 122/, disabled: true }).waitFor();
});

test('a click in a menu counts, though its row moves', async ({ page }) => {
  await control('pvesm', 'alloc', 'fast', '100', 'vm-100-above.raw', '1M');
  await page.goto('/storage/fast');
  await see(row(page, 'vm-122-disk-0.raw'), 'scsi0, stopped');
  await menu(page, 'vm-122-disk-0.raw').click();
  await page.getByRole('menuitem', { name: 'Resize' }).hover();
  await page.mouse.down();
  await control('pvesm', 'free', 'fast:100/vm-100-above.raw');
  await gone(row(page, 'vm-100-above.raw'));
  await page.mouse.up();
  await see(page.getByRole('dialog'), 'Resize: vm-122-disk-0.raw');
});

test('hidden volumes are not called missing', async ({ visitor: page }) => {
  await control('pvesm', 'user', 'add', 'few@pve', '--role', 'PVEDatastoreUser', '--password', 'long enough');
  await logIn(page, 'few@pve', 'long enough');
  await page.goto('/storage/fast');
  await see(page, 'Nothing here that you may see');
});

test('a guest that a disk error has paused leads the first page', async ({ page }) => {
  await control('pause_guest');
  await page.goto('/storage');
  await see(problems(page), /Guest 130 .* paused by a disk error: automatic resuming is off/);
  await see(page, 'Need attention 1');
  await checkThemes(page, 'paused');
  await press(link(page, 'small'));
  await see(page, 'virtio0, paused on n1');
  await press(link(problems(page), /Open 130/));
  await page.getByRole('heading', { name: /^130/ }).waitFor();
  await page.goto('/guests');
  await act(page, '130', 'Resume');
  await page.goto('/storage');
  await row(page, 'small').waitFor();
  await gone(problems(page));
});

test('disabling a storage warns of its guests, and is a problem', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  const warning = /no longer find their volumes: 104 erp, 117 build/;
  await page.goto('/storage');
  await choose(menu(page, 'fast'), 'Disable');
  await see(dialog, warning);
  await press(button(dialog, 'Disable fast'));
  await see(problems(page), 'fast is disabled, but guests have volumes on it');
  await see(page, 'Need attention 1');
  await choose(menu(page, 'fast'), 'Enable');
  await gone(problems(page));

  await page.goto('/storage/fast/settings');
  await press(button(page, 'More options…'));
  await press(page.getByLabel(/^(Dis|En)abled?$/), 'Space');
  await press(button(page, 'Save'));
  await see(dialog, warning);
  expect(await control('api', 'GET', '/storage/fast')).not.toHaveProperty('disable');
  await press(button(dialog, 'Disable fast'));
  await see(page, 'Saved.');
  expect(await control('api', 'GET', '/storage/fast')).toMatchObject({ disable: 1 });
});
