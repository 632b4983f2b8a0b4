// The scene is in tests/web/test_forms.py.
import { setting } from './control';
import { close, dialog, fill, open, send, submit } from './forms';
import { checkLooks, control, expect, logIn, test } from './harness';
import { press, type } from './keyboard';
import { button, field, gone, problems, rowWith, see } from './locate';

test('the wizard refuses a name in its own step, and keeps its answers over a reload', async ({ page }) => {
  await page.goto(`/storage/add/lun?wwid=${await control<string>('empty_lun')}`);
  await press(button(page, 'Next'));
  for (const [name, refusal] of [
    ['mapper', '/dev/mapper exists'],
    ['local', 'volume group "local" exists already'],
  ] as const) {
    await field(page, 'Name').fill(name);
    await page.keyboard.press('Enter');
    await see(page, refusal);
    expect(await field(page, 'Name').inputValue()).toBe(name);
  }
  await field(page, 'Name').fill('fresh');
  await page.keyboard.press('Enter');
  await field(page, 'ID').fill('mine');
  await page.reload();
  expect(await field(page, 'ID').inputValue()).toBe('mine');
  await press(button(page, 'Back'));
  expect(await field(page, 'Name').inputValue()).toBe('fresh');
});

test('the warning about a weak array is in plain words, and can be acknowledged', async ({ page }) => {
  const warning = problems(page)
    .getByRole('listitem')
    .filter({ hasText: 'An array fences, with weaknesses' });
  await control('record_weak_array');
  await page.goto('/storage');
  await button(warning, 'Acknowledge…').waitFor();
  expect(await warning.innerText()).not.toMatch(/\d|APTPL|pvesm/);
  await checkLooks(page, 'weak-array');
  await press(button(warning, 'Acknowledge…'));
  await submit(page);
  await gone(warning);
  expect(await control('api', 'GET', '/cluster/lun-tests')).toMatchObject([
    { verdict: 'weak', acknowledged: 1 },
  ]);
});

test('a subvol needs no size, and a disk is converted on its own storage', async ({ page }) => {
  await page.goto('/storage/fast');
  await press(button(page, 'Create volume'));
  await submit(page, { 'Guest ID': '200', Format: 'subvol' });
  expect(await control('pvesm', 'list', 'fast')).toContain('subvol-200-disk-0');

  await open(page, 'vm-100-disk-0.raw', 'Move');
  await see(dialog(page), 'To convert it here, choose another format');
  await checkLooks(page, 'convert');
  await fill(page, { Format: 'qcow2' });
  await page.getByRole('radio', { name: /^fast / }).check();
  await submit(page);
  expect(await control('pvesm', 'list', 'fast')).toMatch(/vm-100-disk-\d\.qcow2/);
});

test('doubtful users, permissions and tokens are pointed out', async ({ page }) => {
  await page.goto('/access');
  await press(button(page, 'Add user'));
  await fill(page, { Name: 'carl@pam ' });
  expect(await dialog(page).getByLabel('Realm').inputValue()).toBe('pam');
  await fill(page, { Realm: '(pve)' });
  expect(await button(dialog(page), 'Add user').getAttribute('aria-description')).toContain('ends in @pam');
  await submit(page, { Realm: '(pam)' });
  await rowWith(page, 'carl@pam').waitFor();

  await page.goto('/access/permissions');
  await press(button(page, 'Add permission'));
  await fill(page, { Path: '/storage/fsat' });
  await see(dialog(page), 'There is no storage fsat');
  await checkLooks(page, 'doubtful-path');
  await fill(page, { Path: '/storage/fast' });
  await gone(dialog(page).getByText('There is no storage'));
  await close(page);

  await page.goto('/access/tokens');
  await press(button(page, /^Add .*token/));
  await dialog(page).getByLabel('Expires').fill('2020-01-01');
  await see(dialog(page), 'This day has passed');
});

test('a user learns that a new volume will be hidden, and that the password has changed', async ({
  page,
}) => {
  await logIn(page, 'tenant@pve');
  await page.goto('/storage/fast');
  await press(button(page, 'Create volume'));
  await fill(page, { 'Guest ID': '300' });
  await see(dialog(page), 'You will not see this volume');
  await close(page);

  await page.goto('/account');
  await press(button(page, 'Change password'));
  await send(page, {
    'Your current password': setting('PASSWORD'),
    'New password': 'a new password',
    'Repeat the password': 'a new password',
  });
  await type(
    page.getByRole('dialog', { name: 'Password changed' }).getByLabel('Password'),
    'a new password\n',
  );
  await gone(dialog(page));
});
