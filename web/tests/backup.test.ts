// Each test builds on those before. The scene is in tests/web/test_backup.py.
import type { Page } from 'playwright-core';
import { act, add, close, dialog, send, submit, takeResult } from './forms';
import { checkThemes, control, expect, logIn, test } from './harness';
import { choose, press } from './keyboard';
import { button, gone, region, see } from './locate';

const menuOf = (page: Page, row: number) => button(region(page, 'Backups'), /^Actions for web,/).nth(row);
const openBackup = (page: Page, action: string, row = 0) =>
  choose(menuOf(page, row), new RegExp(`^${action}`));

test('a new job backs up the guest', async ({ page }) => {
  await page.goto('/backup');
  await see(region(page, 'Guests'), 'In no job');
  await press(button(page, 'Add a job'));
  await send(page, { Name: 'night', Schedule: '25:00', Storage: 'nas' });
  await see(dialog(page), /invalid schedule/i);
  await close(page);
  await add(page, 'Add a job', { Name: 'night', Schedule: 'yearly', Storage: 'nas' });
  await see(region(page, 'Guests'), 'Current');
  await see(region(page, 'Backups'), 'Complete');
  await checkThemes(page, 'backup');

  await act(page, 'night', 'Edit', { 'All guests': false, Guests: 'web', Retention: 'keep-last=3' });
  expect(await control('api', 'GET', '/cluster/backup/night')).toMatchObject({
    all: 0,
    chain: 30,
    vmid: 'web',
    'prune-backups': 'keep-last=3',
  });
  await see(region(page, 'Jobs'), 'keep-last=3');
  await act(page, 'night', 'Remove');
  await see(region(page, 'Guests'), 'In no job');
  await region(page, 'Guests').locator('time').waitFor();
});

test('an administrator restores the disks, and root the guest', async ({ page, visitor }) => {
  await page.goto('/backup');
  await openBackup(page, 'Restore');
  await see(dialog(page), 'Only root');
  await submit(page, { Storage: 'two' });
  expect(await takeResult(page)).toMatch(/vda\s+two:.*vdb\s+two:/s);
  expect(await control('api', 'GET', '/nodes/localhost/storage/two/content')).toHaveLength(3);

  await logIn(visitor, 'root@pam');
  await visitor.goto('/backup');
  await openBackup(visitor, 'Restore');
  await submit(visitor, { Storage: 'two', 'New name': 'web2' });
  expect(await takeResult(visitor)).toContain('The guest web2 is restored');
  expect(await control('virsh', 'list', '--all', '--name')).toContain('web2');
});

test('a damaged backup is found, removed and replaced', async ({ page }) => {
  await control('damage');
  await page.goto('/backup');
  await openBackup(page, 'Verify');
  await send(page);
  await dialog(page).getByRole('alert').waitFor();
  await close(page);
  await see(region(page, 'Backups'), 'Damaged');
  await openBackup(page, 'Remove');
  await submit(page);
  await act(page, 'web', 'Back up now', { Storage: 'nas' });
  await see(region(page, 'Backups'), 'Complete');
  expect(await control('api', 'GET', '/nodes/localhost/storage/nas/content')).toHaveLength(1);
  expect(await control('layers')).toEqual([]);
});

test('incremental backups are made, explained, moved and removed', async ({ page }) => {
  await page.goto('/backup');
  for (const count of [2, 3]) {
    await act(page, 'web', 'Back up now', { Storage: 'nas', 'Backups in a chain': '30' });
    await menuOf(page, count - 1).waitFor();
  }
  await see(region(page, 'Backups'), 'Added');
  await openBackup(page, 'Details', 2);
  const disk = dialog(page).getByRole('region', { name: 'vdb' });
  await see(disk, 'Incremental; only the changes were read');
  await see(disk, 'QEMU has recorded the changes');
  expect(await disk.getByRole('listitem').count()).toBe(2);
  await checkThemes(page, 'backup-details');
  await close(page);
  await openBackup(page, 'Get one file');
  await see(dialog(page), /guest browse nas:backup\/backup-web-\S+ copy-out/);
  await close(page);

  await openBackup(page, 'Remove', 1);
  await submit(page);
  expect(await takeResult(page)).toMatch(/MiB of its data stay/);

  await gone(menuOf(page, 2));
  await openBackup(page, 'Move', 1);
  await dialog(page).getByRole('radio', { name: /^one/ }).check();
  await submit(page, { 'Remove the old volume afterwards': true });
  await see(region(page, 'Backups'), /\bone\b/);
  expect(await control('api', 'GET', '/nodes/localhost/storage/nas/content')).toHaveLength(1);
});

test('editing a job does not make it incremental', async ({ page }) => {
  await control('old_job');
  await page.goto('/backup');
  await act(page, 'old', 'Edit', { Retention: 'keep-last=3' });
  expect(await control('api', 'GET', '/cluster/backup/old')).toMatchObject({
    chain: 1,
    'prune-backups': 'keep-last=3',
  });
  await act(page, 'old', 'Edit', { 'Backups in a chain': '14' });
  expect(await control('api', 'GET', '/cluster/backup/old')).toMatchObject({ chain: 14 });
});

test("a guest that can't start is not called restored", async ({ visitor }) => {
  await control('backup_without_kernel');
  await logIn(visitor, 'root@pam');
  await visitor.goto('/backup');
  await openBackup(visitor, 'Restore', 2);
  await send(visitor, { Storage: 'two', 'New name': 'web3' });
  await see(dialog(visitor), 'will not start on this node yet');
  await send(visitor);
  const result = await takeResult(visitor);
  expect(result).toContain("The guest web3 is defined, but can't start yet.");
  expect(result).toContain('there is no file');
  expect(result).not.toContain('is restored');
});
