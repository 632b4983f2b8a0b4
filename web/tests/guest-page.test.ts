// Each test builds on those before. The scene is in tests/web/test_guest_page.py.
import type { Page } from 'playwright-core';
import { act, add, dialog, fill, open, submit, takeResult } from './forms';
import { checkThemes, control, expect, logIn, test } from './harness';
import { press, type } from './keyboard';
import { button, gone, link, region, rowWith, see } from './locate';

const cells = (page: Page, section: string, name: string) =>
  rowWith(region(page, section), name).getByRole('cell').allInnerTexts();

test('a libvirt guest has its disks, snapshots and backups on one page', async ({ page }) => {
  await page.setViewportSize({ width: 1280, height: 1200 });
  await page.goto('/guests');
  await press(link(page, 'web'));
  await link(rowWith(region(page, 'Disks'), 'vdb'), 'two').waitFor();
  await expect
    .poll(async () => (await cells(page, 'Disks', 'vdb')).join('|'), { timeout: 60_000 })
    .toMatch(/\|two\|\d+ MiB\|[\d.]+ [KM]iB/);
  await see(region(page, 'Failover'), 'It is not under HA');
  await see(region(page, 'Failover'), 'vdb is on two, which is not shared');
  await see(region(page, 'Failover'), 'needs a cluster');

  await add(page, 'Back up now', { Storage: 'nas' });
  await see(region(page, 'Backups'), 'Complete');
  await checkThemes(page, 'guest');
  await act(page, 'web', 'Switch off');
  await see(region(page, 'Live I/O'), 'The guest is not running');
  await see(region(page, 'Snapshots'), 'None yet');
});

test('a disk is added, enlarged, detached, attached again and destroyed', async ({ page }) => {
  const disk = rowWith(region(page, 'Disks'), 'vdc');
  await page.goto('/guests/web');
  await control('allow_hotplug');
  await act(page, 'web', 'Start');
  await add(page, 'Add a disk', { Storage: 'two', 'Size (GiB)': '0.5' });
  expect(await takeResult(page)).toContain('as its disk vdc');
  await see(disk, '512 MiB');
  const volume = await link(disk, /^two:/).innerText();
  await act(page, 'vdc', 'Resize', { 'Grow by (GiB)': '1' });
  await see(disk, '1.5 GiB');
  expect(await control('virsh', 'domblkinfo', 'web', 'vdc')).toContain(String(1536 << 20));

  // This guest has no operating system that could give up a disk.
  await act(page, 'web', 'Switch off');
  await act(page, 'vdc', 'Detach…');
  await gone(disk);
  expect(await control('pvesm', 'list', 'two')).toContain(volume);
  await add(page, 'Attach a volume', { Volume: volume });
  expect(await takeResult(page)).toContain(volume);
  await open(page, 'vdc', 'Detach and destroy');
  await fill(page, { 'Type vdc to confirm': 'vd' });
  await see(dialog(page), `${volume} is destroyed`);
  expect(await button(page, 'Detach and destroy vdc').isDisabled()).toBe(true);
  await checkThemes(page, 'destroy-disk');
  await submit(page, { 'Type vdc to confirm': 'vdc' });
  await gone(disk);
  expect(await control('pvesm', 'list', 'two')).not.toContain(volume);
  expect(await control('virsh', 'domblklist', 'web')).not.toContain('vdc');
});

test('a guest of Proxmox VE has live figures, and no actions', async ({ page }) => {
  await control('start_pve_guest');
  await page.setViewportSize({ width: 1280, height: 1200 });
  await page.goto('/guests');
  await press(link(page, '300 erp'));
  await see(rowWith(region(page, 'Disks'), 'virtio1'), '8 MiB');
  await see(rowWith(region(page, 'Live I/O'), 'virtio0'), /^[1-9][\d.]* KiB\/s$/);
  await see(rowWith(region(page, 'Live I/O'), 'virtio0'), / ms$/);
  await see(rowWith(region(page, 'Live I/O'), 'virtio1'), 'No counters');
  await see(region(page, 'Failover'), 'Proxmox VE manages');
  await see(rowWith(region(page, 'Snapshots'), 'friday'), 'virtio1');
  await see(region(page, 'Backups'), '2 MiB');
  expect(await rowWith(region(page, 'Backups'), 'iB').count()).toBe(1);
  expect(
    await button(page.getByRole('main'), /^(Actions|Take|Back up|Roll back|Remove|Add|Attach)/).count(),
  ).toBe(0);
  await checkThemes(page, 'guest-of-pve');
});

test('a user sees only the guests that they may see', async ({ page }) => {
  await control('set_rights', 'acl:1:/vms/web:nobody@pve:PVEAuditor:\n');
  await logIn(page, 'nobody@pve');
  await page.goto('/guests/web');
  await see(region(page, 'Failover'), 'Needs Sys.Audit');
  for (const name of ['Take snapshot', 'Add a disk'])
    expect(await button(page, name).isDisabled()).toBe(true);
  await page.goto('/guests/300');
  await see(page, 'The guest 300 was not found');
});

test('top shows disks, LUNs and paths, with the slowest first', async ({ page }) => {
  const firstRow = page
    .getByRole('row')
    .filter({ has: page.getByRole('link') })
    .first();
  await page.goto('/guests');
  await press(link(page, 'Live I/O').first());
  await see(rowWith(page, 'virtio0'), / ms$/);
  await see(page, /no I\/O counters for the disks on .*two/);
  await checkThemes(page, 'top');
  await press(link(rowWith(page, 'virtio0'), '300 erp'));
  await region(page, 'Failover').waitFor();
  await page.goBack();

  await control('add_san');
  await press(link(page, 'LUNs'));
  await see(firstRow, '30 ms');
  await press(link(page, 'Paths'));
  await see(firstRow, '90 ms');
  await see(rowWith(page, 'sda:'), 'Failed');
  await checkThemes(page, 'top-paths');
  await type(page.getByRole('searchbox', { name: 'Filter' }), 'sda');
  await gone(rowWith(page, 'sdg:'));
  await see(firstRow, 'Failed');
});
