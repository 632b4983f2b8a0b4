// Each test builds on those before. The scene is in tests/web/test_ceph_keys.py.
import type { Page } from 'playwright-core';
import { act, add, close, dialog, fill, open, submit } from './forms';
import { checkLooks, control, expect, test } from './harness';
import { press } from './keyboard';
import { button, field, gone, link, problems, region, row, rowWith, see } from './locate';

const LONG = 'a_pool_with_a_very_long_name_that_has_no_place_at_which_a_line_could_break';

const keys = () => control<Record<'monitor' | 'admin' | 'other', string>>('keys');
const listed = async (prefix: string) => JSON.stringify(await control('mon', prefix));
const seeAtKey = (page: Page, text: string) =>
  see(page.locator('.pf-v6-c-form__group').filter({ has: field(page, 'Key') }), text);

test('without Ceph, no page asks for its health', async ({ page }) => {
  const asked: string[] = [];
  page.on('request', (request) => asked.push(request.url()));
  await page.goto('/ceph');
  await see(page, 'No Ceph cluster is known');
  expect(asked.filter((url) => url.includes('/ceph/health'))).toEqual([]);
});

test('without monitors, the form says that the node has no Ceph of its own', async ({ page }) => {
  await page.goto('/storage/add/rbd');
  await see(page, 'has no Ceph cluster of its own. Fill in Monitors and Key.');
});

test.for(['rbd', 'cephfs'])(
  'a key that Ceph refuses is an error of the field Key: %s',
  async (type, { page }) => {
    const { monitor, admin, other } = await keys();
    await page.goto(`/storage/add/${type}`);
    await field(page, 'Monitors').fill(monitor);
    await field(page, 'Key').fill(other);
    await seeAtKey(page, 'Ceph refuses this key for client.admin');
    await field(page, 'ID').fill('new');
    await see(region(page, 'Checked on each node'), 'Ceph refuses this key for client.admin');
    expect(await page.getByRole('main').innerText()).not.toMatch(/no_root_squash|profile rbd|storage 'ceph'/);
    await checkLooks(page, `wrong-key-${type}`);

    await field(page, 'Key').fill(admin.slice(0, 20) + admin.slice(21));
    await seeAtKey(page, 'Ceph refuses this key, because it is incomplete');
    expect(await page.getByRole('main').innerText()).not.toContain('/proc/');

    await field(page, 'Key').fill(admin);
    await field(page, 'User').fill('client.admin');
    await page.getByRole('radio').first().waitFor();
    expect(await field(page, 'User').inputValue()).toBe('admin');
  },
);

test('the page uses the best key of a cluster, however its storages reach it', async ({ page }) => {
  await control('add_limited_cephfs');
  await page.goto('/ceph');
  await see(page, 'no administrator’s key');
  await see(page, 'HEALTH_OK');

  await control('add_admin_rbd');
  await control('add_untagged_pool');
  await page.goto('/storage');
  await link(problems(page).getByRole('listitem').filter({ hasText: 'application' }), /Ceph/).click();
  await see(page, 'HEALTH_WARN');
  expect(await page.getByRole('group', { name: 'Ceph cluster' }).count()).toBe(0);
  await page.goto('/ceph?storage=files');
  await button(page, 'Enable rbd on old').click();
  await see(page, 'Solved');

  await page.goto('/ceph?storage=removed');
  await see(page, 'There is no Ceph storage removed');
  await button(page, 'Show the known clusters').click();
  await see(page, 'HEALTH_OK');
});

test('an empty pool is removed with its storage and its user', async ({ page }) => {
  await page.goto('/ceph/pools');
  await add(page, 'Create pool', { Name: 'fast', 'Also add a storage with this name': true });
  expect(await listed('auth ls')).toContain('client.fast');
  await open(page, 'fast', 'Remove');
  await see(dialog(page), 'The storages on it are removed, too: fast');
  await checkLooks(page, 'remove-pool');
  await submit(page, { 'Type fast to confirm': 'fast' });
  await gone(rowWith(page, 'fast'));
  expect(await listed('auth ls')).not.toContain('client.fast');
  expect(await control('pvesm', 'status')).not.toContain('fast');

  await add(page, 'Create pool', { Name: 'spare', For: 'cephfs' });
  await act(page, 'spare', 'Remove', { 'Type spare to confirm': 'spare' });
  expect(await listed('osd lspools')).not.toContain('spare');
  await open(page, 'cephfs_data', 'Remove');
  await see(dialog(page).getByRole('alert'), "belongs to the file system 'cephfs'");
  expect(await dialog(page).getByRole('textbox').count()).toBe(0);
});

test('one copy is warned about, and a pool at its quota is full', async ({ page }) => {
  await page.goto('/ceph/pools');
  await add(page, 'Create pool', { Name: LONG, Copies: '2' });
  await open(page, LONG, 'Edit');
  await fill(page, { Copies: 'two' });
  await see(dialog(page), 'Enter a whole number from 1 to 10');
  await fill(page, { Copies: '1', 'Quota (GiB)': '0.02' });
  await see(dialog(page).getByRole('alert'), 'the pool has no redundancy');
  await checkLooks(page, 'edit-pool');
  await press(dialog(page).locator('[type=submit]'));
  await see(rowWith(page, LONG), '1, no redundancy');

  await control('fill', LONG);
  await see(rowWith(page, LONG), 'Full');
  await see(rowWith(page, LONG), '20 MiB');
  await checkLooks(page, 'full-pool');
  await act(page, LONG, 'Edit', { 'Quota (GiB)': '' });
  await gone(rowWith(page, LONG).getByText('Full'));
});

test('a disk stays protected under a second storage on its pool', async ({ page }) => {
  await control('add_stopped_guest');
  await control('add_own_cluster');
  await page.goto('/storage/add/rbd');
  await page.getByRole('radio', { name: /^vm / }).check();
  await field(page, 'ID').fill('again');
  await see(region(page, 'Checked on each node'), 'kube');
  await button(page, 'Add storage').click();
  await link(row(page, 'again'), 'again').click();
  await see(rowWith(page, 'vm-100-disk-0'), 'scsi0');
  await button(page, 'Actions for vm-100-disk-0').click();
  expect(await page.getByRole('menuitem', { name: /^Remove/ }).isDisabled()).toBe(true);
  await expect(control('pvesm', 'free', 'again:vm-100-disk-0')).rejects.toThrow('scsi0');

  await page.goto('/ceph/pools');
  await open(page, 'vm', 'Remove');
  await see(dialog(page).getByRole('alert'), "such as 'vm-100-disk-0'");
  await close(page);
});

test('the page follows Ceph while nobody uses it', async ({ page }) => {
  // The five minutes after which other pages stop polling pass at once.
  await page.addInitScript(`{
    const plain = setTimeout;
    window.setTimeout = (run, ms, ...rest) => plain(run, ms === 300000 && run.length === 0 && /Focused/.test(run) ? 1 : ms, ...rest);
  }`);
  await page.goto('/ceph');
  await see(page, 'HEALTH_');
  for (let poll = 0; poll < 2; poll++) await page.waitForResponse(/ceph\/health/);
  await control('mon', 'osd set', { key: 'noout' });
  await see(page, 'noout flag(s) set');
  await control('mon', 'osd unset', { key: 'noout' });
  await see(page, 'Solved');
});

test('a paused monitor is one steady error', async ({ page }) => {
  await page.goto('/ceph');
  await see(page, 'HEALTH_');
  await control('pause_monitor');
  const error = page.getByRole('main').getByRole('alert');
  const text = await error.innerText();
  const element = await error.elementHandle();
  for (let attempt = 0; attempt < 2; attempt++) await page.waitForResponse(/ceph\/health/);
  expect(await element.evaluate((alert: HTMLElement) => alert.isConnected && alert.innerText)).toBe(text);
  expect(await page.getByRole('main').innerText()).not.toMatch(/reports no problems|HEALTH_OK/);
  await see(page.getByRole('navigation').getByRole('link', { name: /^Ceph/ }), /\d/);
  await checkLooks(page, 'monitor-paused');
  await control('resume_monitor');
  await gone(error);
});
