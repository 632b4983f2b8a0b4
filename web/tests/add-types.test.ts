// The scene is in tests/web/test_add_types.py.
import type { Page } from 'playwright-core';
import { control, expect, test } from './harness';
import { button, field, row, see } from './locate';

const cephFacts = () => control<Record<'monitor' | 'keyring' | 'key' | 'path', string>>('ceph');

async function add(page: Page, id: string) {
  await see(page, 'n1 can use it');
  await button(page, 'Add storage').click();
  await see(row(page, id), /^Active/);
}

test('a pool of an external Ceph cluster', async ({ page }) => {
  const { monitor, keyring, key } = await cephFacts();
  await page.goto('/storage/add/rbd');
  await field(page, 'Monitors').fill(monitor);
  await field(page, 'Key').fill(keyring);
  await page.getByRole('radio', { name: /^vm for rbd, .* free/ }).check();
  expect(await page.locator('.same-as').textContent()).not.toContain(key);
  await add(page, 'vm');
});

test('a Ceph file system', async ({ page }) => {
  const { monitor, key, path } = await cephFacts();
  await page.goto('/storage/add/cephfs');
  await field(page, 'Monitors').fill(monitor);
  await field(page, 'Key').fill(key);
  await button(page, 'More options…').click();
  await page.getByLabel('fuse').check();
  await field(page, 'Path').fill(path);
  await page.getByRole('radio').check();
  await add(page, 'cephfs');
});

test('a volume group', async ({ page }) => {
  await page.goto('/storage/add/lvm');
  await page.getByRole('radio', { name: 'guests' }).check();
  await add(page, 'guests');
  await page.goto('/storage/add/lvm');
  await see(page, 'already used by the storage guests');
  await button(page, 'Rescan').waitFor();
});

// Creating a thin pool needs device-mapper, which this test does without.
test('a thin pool that does not exist is refused', async ({ page }) => {
  await page.goto('/storage/add/lvmthin');
  await page.getByRole('radio', { name: 'guests' }).check();
  await see(page, 'n1 found nothing');
  await field(page, 'Thin pool').fill('thin');
  await see(page, 'n1 cannot use it');
});
