// The servers are in tests/lab/scenarios/lab_web_filers.py.
import { control, expect, test } from './harness';
import { choose } from './keyboard';
import { button, field, row, see } from './locate';

const facts = () => control<Record<'samba' | 'user' | 'password' | 'gluster', string>>('facts');

test('a share of an SMB server', async ({ page }) => {
  const { samba, user, password } = await facts();
  const urls: string[] = [];
  page.on('request', (request) => urls.push(request.url()));
  await page.goto('/storage');
  await choose(button(page, 'Add'), /^SMB/);
  await field(page, 'Server').fill(samba);
  await field(page, 'User').fill(user);
  await page.locator('input[type=password]').fill(password);
  await page.getByRole('radio', { name: /^vm/ }).check();
  await see(page, 'the mount is soft');
  expect(await page.locator('.same-as').textContent()).not.toContain('top,');
  await button(page, 'Add storage').click();
  await see(row(page, 'vm'), /^Active/);
  expect(urls.join()).not.toContain('password=');
});

test('a GlusterFS volume', async ({ page }) => {
  await page.goto('/storage');
  await choose(button(page, 'Add'), /^GlusterFS/);
  await field(page, 'Server').fill((await facts()).gluster);
  await page.getByRole('radio', { name: 'disks' }).check();
  await see(page, 'n1 can use it');
  await button(page, 'Add storage').click();
  await see(row(page, 'disks'), /^Active/);
});
