// Each test builds on those before. The scene is in tests/web/test_dialogs.py.
import type { Page } from 'playwright-core';
import { close, dialog, fill, open, send, submit, takeResult } from './forms';
import { checkLooks, control, expect, test } from './harness';
import { choose, press } from './keyboard';
import { button, field, gone, link, region, rowWith, see } from './locate';

const volumesOn = async (storage: string) =>
  (await control<{ volid: string }[]>('api', 'GET', `/nodes/n1/storage/${storage}/content`)).map(
    ({ volid }) => volid,
  );
const allocate = async (vmid: string) =>
  /'(.*)'/.exec(await control<string>('pvesm', 'alloc', 'pool', vmid, '', '4M', '--format', 'qcow2'))?.[1] ??
  '';
const openBackup = (page: Page, action: string) =>
  choose(button(region(page, 'Backups'), /^Actions for web,/).first(), new RegExp(`^${action}`));

test('a disk on a local storage is warned about before it is made', async ({ page }) => {
  await page.goto('/guests/web');
  await press(button(page, 'Add a disk'));
  await fill(page, { Storage: 'local', 'Size (GiB)': '1x' });
  expect(await field(dialog(page), /^Size/).getAttribute('aria-invalid')).toBe('true');
  await fill(page, { 'Size (GiB)': '0.01', Format: 'raw' });
  await button(dialog(page), 'Add a disk').dblclick({ delay: 300 });
  await see(dialog(page).getByRole('alert'), "storage 'local' is not shared, so the guest can't fail over");
  await checkLooks(page, 'warning-beforehand');
  expect(await volumesOn('local')).toEqual([]);

  await press(button(dialog(page), 'Continue anyway'));
  expect(await takeResult(page)).toMatch(/Done\s+web now has local:\S+\.raw as its disk vdb/);
});

test('two clicks in the same instant send one request', async ({ page }) => {
  await page.goto('/storage/pool');
  await press(button(page, 'Create volume'));
  await fill(page, { 'Size (GiB)': '0.01' });
  let sent = 0;
  page.on('request', (request) => (sent += Number(request.method() === 'POST')));
  await button(dialog(page), 'Create volume').evaluate((submit: HTMLElement) => {
    submit.click();
    submit.click();
  });
  await gone(dialog(page));
  expect(sent).toBe(1);
  expect(await volumesOn('pool')).toHaveLength(2);
});

test('a warning that only the task knows is shown at its end', async ({ page }) => {
  await page.goto('/guests/web');
  await press(button(page, 'Back up now'));
  await press(button(dialog(page), 'More options'));
  await send(page, { Storage: 'local', 'Disks to leave out': 'vdb,vdz ' });
  await see(dialog(page), 'Done, with warnings');
  await checkLooks(page, 'warning-afterwards');
  expect(await takeResult(page)).toContain('the guest has no disk vdz to leave out');
});

test('Verify and Restore name their backup, and tell their result', async ({ page }) => {
  await page.goto('/guests/web');
  await openBackup(page, 'Verify');
  await see(dialog(page), /^Verify: web, .*\d/);
  await send(page);
  expect(await takeResult(page)).toContain('The backup is intact');

  await openBackup(page, 'Restore');
  await see(dialog(page), /^Restore: web, .*\d/);
  await send(page, { Storage: 'pool', Format: 'raw' });
  await see(dialog(page).getByRole('alert'), 'lacks its disk vdb');
  expect(await volumesOn('pool')).toHaveLength(2);
  await press(button(dialog(page), 'Continue anyway'));
  const restored = await link(dialog(page), /^pool:.*\.raw$/).innerText();
  expect(await volumesOn('pool')).toContain(restored);
  await checkLooks(page, 'restored');
  await close(page);

  await press(button(page, 'Attach a volume'));
  await fill(page, { Volume: restored });
  expect(
    await dialog(page)
      .getByLabel(/^Volume/)
      .innerText(),
  ).not.toContain('vm-100-disk-0');
  await send(page, { 'In place of': 'vda' });
  expect(await takeResult(page)).toContain(`web now has ${restored} as its disk vda`);
  expect(await control('virsh', 'domblklist', 'web')).toContain(restored.replace(/.*\//, ''));
});

test('a template is removed together with its clone', async ({ page }) => {
  const before = await volumesOn('pool');
  await control('pvesm', 'template', await allocate('700'));
  await control('pvesm', 'clone', 'pool:700/base-700-disk-0.qcow2', '701');
  await page.goto('/storage/pool');
  for (const name of ['base-700-disk-0.qcow2', 'vm-701-disk-0.qcow2'])
    await page.getByRole('checkbox', { name: `Select ${name}` }).check();
  await press(button(page, 'Remove…'));
  await submit(page, { 'Type pool to confirm': 'pool' });
  expect(await volumesOn('pool')).toEqual(before);
});

test('a volume that another node holds is deactivated there', async ({ page }) => {
  const volume = await allocate('702');
  const holders = () => control('api', 'GET', '/nodes/n1/storage/pool/holders', { volume });
  await control('activate_on_n2', volume);
  await page.goto('/storage/pool');
  await see(rowWith(page, 'vm-702-disk-0'), 'n2');
  await open(page, 'vm-702-disk-0.qcow2', 'Deactivate on n2');
  await submit(page);
  expect(await holders()).toEqual([]);
});

test('an error links to the guest that is in the way', async ({ page }) => {
  const volume = await allocate('703');
  const file = (await control<string>('pvesm', 'path', volume)).trim();
  await page.goto('/storage/pool');
  await open(page, 'vm-703-disk-0.qcow2', 'Remove');
  // The guest gets the disk at the last moment, so that only the daemon can refuse.
  await page.route(/content\/.*vm-703/, async (route) => {
    if (route.request().method() === 'DELETE')
      await control('virsh', 'attach-disk', 'web', file, 'vdz', '--config', '--subdriver', 'qcow2');
    await route.continue();
  });
  await dialog(page)
    .getByLabel(/to confirm/)
    .fill('vm-703-disk-0.qcow2');
  await send(page);
  await press(link(dialog(page), 'Open guest web'));
  await page.waitForURL(/\/guests\/web$/);
});
