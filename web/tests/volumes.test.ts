// One storage and its volumes. The scene is in tests/web/test_one_node.py.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { checkAccessibility, checkThemes, checkView, control, expect, test } from './harness';
import { button, choose, confirm, field, gone, link, row, see } from './locate';

test('a guest is found, with its snapshots and the forecast of its storage', async ({ page }) => {
  await page.goto('/storage');
  await page.getByRole('combobox', { name: 'Find' }).fill('mail');
  await page.getByRole('option', { name: 'vm-101-disk-0' }).click();
  await page.reload();
  await button(page, 'Roll back: before-upgrade').waitFor();
  await see(page.getByRole('list', { name: 'Snapshots of' }).getByRole('listitem').last(), /^now$/);
  await see(page, /Grows by [56](\.\d)? MiB a day: full in \d\d days/);
  await see(page, /Answers in .* ms/);
  await see(row(page, 'vm-101-disk-0.qcow2'), /^2$/);
  await page.locator('.chart .forecast').waitFor();
  await checkView(page, 'storage');

  const names = () => page.getByRole('table').getByRole('link').allTextContents();
  await page.getByRole('button', { name: '1 volume belongs to no known guest' }).click();
  await expect.poll(names).toEqual(['vm-130-disk-0.qcow2']);
  await link(page, 'Snapshots').click();
  await expect.poll(names).toEqual(['vm-101-disk-0.qcow2']);
});

test('rolling back restores the data of the snapshot', async ({ page }) => {
  const name = 'vm-117-disk-0.qcow2';
  await page.goto('/storage/fast');
  await choose(page, name, 'Take snapshot');
  await confirm(page, { Name: 'good' });
  await control('write_pattern', `fast:117/${name}`, 2);
  await button(page, `Details of ${name}`).click();
  await button(page, 'Roll back: good').click();
  await confirm(page);
  expect(await control('has_pattern', `fast:117/${name}`, 1)).toBe(true);
  await button(page, 'Remove: good').click();
  await confirm(page);
  await gone(button(page, 'Roll back: good'));
  await link(page.getByRole('main'), 'Tasks').click();
  await see(page.getByRole('table', { name: 'Tasks' }), name);
});

test('a new volume needs no number, and shows its path', async ({ page }) => {
  await page.goto('/storage/fast');
  for (const vmid of [100, 102]) {
    await button(page, 'Create volume').click();
    await page.getByPlaceholder(`${vmid}, for a new guest`).waitFor();
    if (vmid === 100) await checkThemes(page, 'create-volume');
    await confirm(page, { 'Size (GiB)': '1' });
  }
  await button(page, 'Details of vm-102-disk-0.raw').click();
  await page.getByText('/srv/fast/images/102/vm-102-disk-0.raw').scrollIntoViewIfNeeded();
  await checkThemes(page, 'volume-path');
  for (const vmid of [100, 102]) await control('pvesm', 'free', `fast:${vmid}/vm-${vmid}-disk-0.raw`);
});

test('a volume is created, resized, renamed, cloned and removed', async ({ page }) => {
  await page.goto('/storage/fast?q=20');
  await button(page, 'Create volume').click();
  await confirm(page, { 'Guest ID': '200', 'Size (GiB)': '1' });
  await choose(page, 'vm-200-disk-0.raw', 'Resize');
  await confirm(page, { 'Grow by (GiB)': '0,5' });
  await see(row(page, 'vm-200-disk-0.raw'), '1.5 GiB');
  await choose(page, 'vm-200-disk-0.raw', 'Rename');
  await confirm(page, { 'Guest ID': '201' });
  await choose(page, 'vm-201-disk-0.raw', 'Convert to template');
  await confirm(page);
  await choose(page, 'base-201-disk-0.raw', 'Clone');
  await confirm(page, { 'Guest ID': '202' });

  await choose(page, 'base-201-disk-0.raw', 'Remove');
  expect(await button(page, 'Remove base-201-disk-0.raw').isDisabled()).toBe(true);
  await field(page, 'Type base-201-disk-0.raw to confirm').fill('base-201-disk-0.raw');
  await page.keyboard.press('Enter');
  await see(page.getByRole('dialog').getByRole('alert'), 'linked clone');
  await checkAccessibility(page);
  await button(page, 'Cancel').click();
  await see(page.getByRole('contentinfo'), 'No task is running');
  await choose(page, 'vm-202-disk-0.qcow2', 'Remove');
  await confirm(page, { 'Type vm-202-disk-0.qcow2 to confirm': 'vm-202-disk-0.qcow2' });
  await expect.poll(() => control('api', 'GET', '/nodes/n1/storage/fast/content', { vmid: 202 })).toEqual([]);

  // A dialog does not outlive its volume.
  await choose(page, 'base-201-disk-0.raw', 'Remove');
  await page.getByRole('dialog').waitFor();
  await control('api', 'DELETE', '/nodes/n1/storage/fast/content/201/base-201-disk-0.raw');
  await gone(page.getByRole('dialog'));
});

test('a dialog closes when its volume is replaced before the list is read again', async ({ page }) => {
  const content = '/nodes/n1/storage/fast/content';
  const create = (vmid: number) =>
    control('api', 'POST', content, { vmid, filename: `vm-${vmid}-disk-0.raw`, size: '1M' });
  await Promise.all([page.waitForResponse('**/events'), page.goto('/storage/fast?q=300')]);
  await create(300);
  await choose(page, 'vm-300-disk-0.raw', 'Remove');
  await see(page.getByRole('dialog'), 'Last backup');
  await page.route('**/content?*', () => undefined);
  await control('pvesm', 'free', 'fast:300/vm-300-disk-0.raw');
  await create(300);
  await gone(page.getByRole('dialog'));
});

test('closing the dialog cancels an upload that has not begun', async ({ page }) => {
  const asked: (string | null)[] = [];
  let release = () => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  await page.route('**/partial?*', async (route) => {
    asked.push(new URL(route.request().url()).searchParams.get('filename'));
    await released;
    await route.continue();
  });
  async function upload(name: string) {
    await button(page, 'Upload').click();
    await page.getByLabel('File').setInputFiles({ name, mimeType: 'text/plain', buffer: Buffer.from(name) });
    await button(page.getByRole('dialog'), 'Upload').click();
  }
  await page.goto('/storage/fast');
  await upload('unwanted.iso');
  await button(page, 'Close').click();
  release();
  await upload('wanted.iso');
  await row(page, 'wanted.iso').waitFor();
  expect(asked.filter((name) => name === 'unwanted.iso')).toHaveLength(1);
});

test('an upload downloads unchanged, and a dropped file replaces it', async ({ page }) => {
  const buffer = randomBytes(300_000);
  await page.goto('/storage/tiny');
  await button(page, 'Upload').click();
  await page
    .getByLabel('File')
    .setInputFiles({ name: 'os (1).iso', mimeType: 'application/octet-stream', buffer });
  await confirm(page);
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    choose(page, 'os_1_.iso', 'Download'),
  ]);
  expect(readFileSync(await download.path()).equals(buffer)).toBe(true);

  await page.getByRole('table').evaluate((table) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File(['newer'], 'os [1].iso'));
    table.dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
  });
  await see(page, 'os_1_.iso exists and will be replaced');
  await confirm(page);
  await see(row(page, 'os_1_.iso'), /^5 B$/);
});

test('a storage is checked, disabled and removed', async ({ page }) => {
  await page.goto('/storage');
  await choose(page, 'tiny', 'Check now');
  await see(page, 'tiny was checked');
  await choose(page, 'tiny', 'Disable');
  await confirm(page);
  await see(row(page, 'tiny'), 'Disabled');
  await choose(page, 'tiny', 'Enable');
  await see(row(page, 'tiny'), /^Active/);
  await choose(page, 'fast', 'Remove');
  await see(page, /no longer find their volumes: 101 mail, 104 erp/);
  await confirm(page);
  await gone(row(page, 'fast'));
});
