// Logins, rights and the connection. The scene is in tests/web/test_one_node.py.
import { setting } from './control';
import { checkAccessibility, checkView, control, expect, logIn, submitLogin, test } from './harness';
import { button, field, focused, gone, link, reach, row, see } from './locate';

test('the login leads to the wanted page, and logging out ends it', async ({ visitor: page }) => {
  await page.goto('/storage?q=fast');
  await button(page, 'Log in').waitFor();
  await checkView(page, 'login');
  await submitLogin(page, 'admin@pve', 'wrong');
  await see(page, 'User or password is wrong');
  await submitLogin(page);
  await row(page, 'fast').waitFor();
  expect(await row(page, 'private').count()).toBe(0);
  await button(page, 'admin@pve').click();
  await page.getByRole('menuitem', { name: 'Log out' }).click();
  await button(page, 'Log in').waitFor();
  expect(await page.context().cookies()).toEqual([]);
});

test('a code or a recovery key is the second step', async ({ visitor: page }) => {
  for (const code of await control<string[]>('enrol')) {
    await page.context().clearCookies();
    await page.goto('/login');
    await submitLogin(page, 'tfa@pve');
    await field(page, 'Second factor').fill(code);
    expect(await page.context().cookies()).toEqual([]);
    await page.keyboard.press('Enter');
    await row(page, 'fast').waitFor();
  }
});

test('what was typed survives a restart and an expired login', async ({ page }) => {
  await page.goto('/storage/fast/settings');
  await page.getByLabel('Snippets').check();
  await link(page, 'n1').waitFor();
  await control('stop');
  await see(page, /No connection to n1 since/);
  expect(await button(page, 'Save').isDisabled()).toBe(true);
  await control('start');
  await gone(page.getByText(/No connection to n1 since/));

  await page.context().clearCookies();
  await control('api', 'PUT', '/storage/private', { content: 'iso' });
  await see(page, 'Your login has expired');
  await submitLogin(page);
  await button(page, 'Save').click();
  await see(page, 'Saved.');
  expect(await control('api', 'GET', '/storage/fast')).toMatchObject({ content: 'images,iso,snippets' });
});

test('a tab follows the logout and the logins of another tab', async ({ page }) => {
  // In a headless browser, all tabs have the focus all the time.
  const comeBack = () => page.evaluate(() => dispatchEvent(new Event('focus')));
  await page.goto('/storage/add/nfs');
  await field(page, 'ID').fill('typed');
  const other = await page.context().newPage();
  await other.goto('/storage');
  await button(other, 'admin@pve').click();
  await other.getByRole('menuitem', { name: 'Log out' }).click();
  await button(other, 'Log in').waitFor();
  await comeBack();
  await see(page, 'Your login has expired');

  await submitLogin(other);
  await button(other, 'admin@pve').waitFor();
  await comeBack();
  await gone(page.getByRole('dialog'));
  expect(await field(page, 'ID').inputValue()).toBe('typed');

  await logIn(other, 'tenant@pve');
  await comeBack();
  await button(page, 'tenant@pve').waitFor();
});

test('a slow change does not take the user away from the next page', async ({ page }) => {
  await page.goto('/storage/add/dir');
  await field(page, 'Path').fill('/srv/fast/slow');
  await see(page, 'The check passed.');
  await page.route('**/json/storage', async (route) => {
    if (route.request().method() === 'POST')
      await page.getByRole('heading', { name: 'Tasks', level: 1 }).waitFor();
    await route.continue();
  });
  const answer = page.waitForEvent('requestfinished', (request) => request.method() === 'POST');
  await button(page, 'Add storage').click();
  await page.getByRole('link', { name: /^Tasks/ }).click();
  await answer;
  await page.getByRole('combobox', { name: 'Find' }).fill('slow');
  await page.getByRole('option', { name: 'slow' }).waitFor();
  await control('api', 'DELETE', '/storage/slow');
  expect(new URL(page.url()).pathname).toBe('/tasks');
});

test('actions that need more rights are disabled and say why', async ({ visitor: page }) => {
  await logIn(page, 'tenant@pve');
  await button(page, 'Add').and(page.locator('[aria-disabled=true]')).hover();
  await see(page.getByRole('tooltip'), 'Needs Datastore.Allocate on /storage');
  await row(page, 'fast').waitFor();
  expect(await row(page, 'private').count()).toBe(0);
  await button(page, 'Actions for fast').click();
  await page.getByRole('menuitem', { name: /Remove.*Needs Datastore.Allocate/, disabled: true }).waitFor();
  await link(page, 'fast').click();
  expect(await button(page, 'Upload').getAttribute('aria-description')).toBe(
    'Needs Datastore.AllocateTemplate on /storage/fast',
  );
  expect(await button(page, 'Create volume').isEnabled()).toBe(true);

  await logIn(page, 'nobody@pve');
  await see(page, 'You may not see the storages');
  await control('set_rights', 'acl:1:/storage/private:nobody@pve:PVEAuditor:\n');
  await row(page, 'private').waitFor();
});

test('the second editor sees what the first one changed', async ({ page }) => {
  await page.goto('/storage/private/settings');
  await page.getByLabel('Backups').check();
  await control('api', 'PUT', '/storage/private', { content: 'vztmpl', bwlimit: 'default=100' });
  await see(page, 'private was changed by root@pam');
  await page.getByRole('row', { name: /Content Templates Backups/ }).waitFor();
  await checkView(page, 'settings');
  await button(page, 'Use mine').click();
  await see(page, 'Saved.');
  const saved = await control<Record<string, string>>('api', 'GET', '/storage/private');
  expect(saved.content).toMatch(/^backup,/);
  expect(saved.bwlimit).toBe('default=100');

  await page.getByLabel('Snippets').check();
  await control('api', 'PUT', '/storage/private', { content: 'iso' });
  await button(page, 'Use theirs').click();
  expect(await page.getByLabel('Snippets').isChecked()).toBe(false);
  await button(page, 'More options…').click();
  await field(page, 'Other directories').fill('<b>fast</b>');
  await button(page, 'Save').click();
  await see(page.locator('form'), '<b>fast</b>');
  await focused(field(page, 'Other directories'));
});

test('from the login to a snapshot and back with the keyboard alone', async ({ visitor: page }) => {
  const { keyboard } = page;
  const dialog = page.getByRole('dialog');
  async function openMenu(name: string) {
    await reach(button(page, name));
    await keyboard.press('Enter');
    await focused(page.getByRole('menuitem').first());
  }

  await page.goto('/');
  await focused(field(page, 'User'));
  await keyboard.type(setting('USER'));
  await keyboard.press('Tab');
  await keyboard.type(`${setting('PASSWORD')}\n`);
  await openMenu('Add');
  await reach(page.getByRole('menuitem', { name: /^Directory/ }), 'ArrowDown');
  await keyboard.press('Enter');
  await reach(field(page, 'Path'));
  await keyboard.insertText('/srv/fast/keys');
  await see(page, 'The check passed.');
  await keyboard.press('Enter');
  await row(page, 'keys').waitFor();

  await keyboard.type('/keys\n');
  await reach(button(page, 'Create volume'));
  await keyboard.press('Enter');
  await focused(field(page, 'Guest ID'));
  for (const text of ['200', '1', 'q']) {
    await keyboard.type(text);
    await keyboard.press('Tab');
  }
  await keyboard.press('Enter');
  await focused(button(page, 'Create volume').and(page.locator('main *')));
  await openMenu('Actions for vm-200-disk-0.qcow2');
  await keyboard.press('Enter');
  await focused(field(page, 'Name'));
  await keyboard.type('first\n');
  await focused(button(page, 'Actions for vm-200-disk-0.qcow2'));
  await reach(link(page, 'vm-200-disk-0.qcow2').first(), 'Shift+Tab');
  await keyboard.press('Space');
  await reach(button(page, 'Roll back: first'));
  await keyboard.press('Enter');
  await focused(button(dialog, 'Cancel'));
  await keyboard.press('Escape');
  await focused(button(page, 'Roll back: first'));
  await keyboard.press('?');
  await see(dialog, 'Keyboard shortcuts');
  await checkAccessibility(page);
});

test('the chosen language stays, and covers the sentences of the daemon', async ({ page }) => {
  await page.goto('/storage/add/dir');
  await field(page, 'ID').fill('typed');
  for (const [name, title] of [
    ['中文', '添加存储'],
    ['Українська', 'Додати сховище'],
    ['Deutsch', 'Speicher hinzufügen'],
  ]) {
    await button(page, 'admin@pve').click();
    await page.getByRole('menuitem', { name }).click();
    await page.getByRole('heading', { name: title }).waitFor();
  }
  expect(await field(page, 'ID').inputValue()).toBe('typed');
  await page.reload();
  await field(page, 'Pfad').fill('/srv/fast/other');
  await field(page, 'ID').fill('fast');
  await see(page, "Speicher 'fast' gibt es schon");
  // This reason has no code, so its translation is loaded only now.
  await field(page, 'ID').fill('other');
  await field(page, 'Pfad').fill('/srv/a;b');
  await see(page, 'sind im Pfad nicht erlaubt');
});
