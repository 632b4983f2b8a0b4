// Each test builds on those before. The scene is in tests/web/test_backup.py.
import type { Page } from 'playwright-core';
import { act, add, close, dialog, send, submit, takeResult } from './forms';
import { checkThemes, control, expect, logIn, test } from './harness';
import { choose, press } from './keyboard';
import { button, region, see } from './locate';

const openBackup = (page: Page, action: string) =>
  choose(button(region(page, 'Backups'), /^Actions for web,/).first(), new RegExp(`^${action}`));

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
    vmid: 'web',
    'prune-backups': 'keep-last=3',
  });
  await act(page, 'night', 'Remove');
  await see(region(page, 'Guests'), 'In no job');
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
});
