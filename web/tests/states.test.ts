// Each test builds on those before. The scene is in tests/web/test_states.py.
import type { Page } from 'playwright-core';
import { add, close, dialog } from './forms';
import { checkLooks, control, expect, test } from './harness';
import { choose, press } from './keyboard';
import { button, gone, link, problems, region, row, rowWith, see } from './locate';

const pvesm = (...words: string[]) => control<string>('pvesm', ...words);
const disks = (page: Page) => region(page, 'Disks').locator('tbody tr');

test('an old copy whose new copy is gone may be the only one', async ({ page }) => {
  const name = 'vm-700-disk-0.raw';
  for (const storage of ['d1', 'd2']) await control('add_dir', storage);
  await pvesm('alloc', 'd1', '700', name, '1M');
  await pvesm('move', `d1:700/${name}`, 'd2');
  await page.goto('/storage/d1');
  await see(row(page, name), 'Old copy: moved to d2');
  await pvesm('free', `d2:700/${name}`);
  await see(row(page, name), 'May be the only copy');
  await checkLooks(page, 'only-copy');
  await button(page, `Actions for ${name}`).click();
  await page.getByRole('menuitem', { name: /^Use again/, disabled: false }).waitFor();
  await see(page.getByRole('menuitem', { name: /^Resize/, disabled: true }), 'May be the only copy');
  await page.goto('/storage/d1/drain');
  await page.getByLabel(/^d2 /).check();
  await see(page, /may be the only copy/);
  expect(await page.getByText('remove it first').count()).toBe(0);
});

test("a storage's tasks outlast a restart", async ({ page }) => {
  await pvesm('alloc', 'd2', '701', 'vm-701-disk-0.raw', '1M');
  await pvesm('resize', 'd2:701/vm-701-disk-0.raw', '+1M');
  await control('restart');
  await page.goto('/storage/d2/tasks');
  await see(rowWith(page, 'Resize'), 'd2:701/vm-701-disk-0.raw');
});

test('a live snapshot adds no row to the disks', async ({ page }) => {
  await control('convert_boot_disk');
  await page.goto('/guests/web');
  await rowWith(region(page, 'Disks'), 'vdb').waitFor();
  const before = await disks(page).count();
  for (const name of ['monday', 'tuesday']) {
    expect(await control('snapshot_and_watch_disks', name)).toEqual([]);
    await see(region(page, 'Snapshots'), name);
    expect(await disks(page).count()).toBe(before);
  }
});

test('a backup without a disk says so, also before a restore', async ({ page }) => {
  await pvesm('guest', 'backup', 'web', '--storage', 'nas', '--exclude-disks', 'vda');
  await page.goto('/backup');
  await see(rowWith(region(page, 'Backups'), 'Partial'), 'It lacks these disks: vda.');
  expect(await page.getByText('Complete').count()).toBe(0);
  await checkLooks(page, 'partial-backup');
  await choose(button(region(page, 'Backups'), /^Actions for web,/), /^Restore/);
  await see(dialog(page), 'It lacks these disks: vda.');
  await close(page);
});

test('a job and its guest show why there is no backup', async ({ page }) => {
  const job = rowWith(region(page, 'Jobs'), 'night');
  await page.goto('/backup');
  await add(page, 'Add a job', { Name: 'night', Schedule: 'yearly', Storage: 'nas' });
  await see(region(page, 'Guests'), 'Current');
  await see(job, 'Enabled');

  await pvesm('backup-job', 'set', 'night', '--vmid', 'web,gone');
  await see(job, /finds no libvirt guest 'gone'/);
  await pvesm('backup-job', 'set', 'night', '--vmid', 'web');
  await see(job, 'Enabled');

  await control('unmount', 'nas');
  await see(job, 'Failing');
  await see(job, /mount/);
  await see(rowWith(region(page, 'Guests'), 'Its storage fails'), /mount/);
  await checkLooks(page, 'failing-job');
  await pvesm('set', 'nas', '--delete', 'is_mountpoint');
  await see(job, 'Enabled');
});

test('a problem and its alarm end when the storage has room again', async ({ page }) => {
  await control('fill_storage');
  await page.goto('/storage');
  await button(problems(page), /^Acknowledge: small/).waitFor();
  await control('free_storage');
  await gone(page.getByRole('listitem').filter({ hasText: /small.*full/ }));
  await press(link(page, 'small'));
  expect(await control('api', 'GET', '/cluster/alarms')).not.toContainEqual(
    expect.objectContaining({ storage: 'small' }),
  );
});
