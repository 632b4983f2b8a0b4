// Access, notifications, certificates and options, by keyboard. The scene is in tests/web/test_administration.py.
import { setting } from './control';
import { act, add, close, dialog, fill, open, send, submit, takeSecret } from './forms';
import {
  checkAccessibility,
  checkThemes,
  checkView,
  control,
  expect,
  logIn,
  submitLogin,
  test,
} from './harness';
import { choose, press, type } from './keyboard';
import { button, field, focused, gone, link, region, rowWith, see } from './locate';

const get = (route: string, params = {}) => control('api', 'GET', route, params);
const twice = (password: string) => ({ 'New password': password, 'Repeat the password': password });

test('a group with a role of its own on a pool', async ({ page }) => {
  await page.goto('/access/groups');
  await add(page, 'Add group', { Name: 'night' });
  await focused(button(page, 'Add group'));
  await act(page, 'night', 'Edit', { Comment: '<b>on call</b>' });
  await see(page, '<b>on call</b>');
  await checkThemes(page, 'groups');

  await press(link(page, 'Users'));
  await press(button(page, 'Add user'));
  await send(page, { Name: 'ann', ...twice('short'), night: true });
  await focused(page.locator('[name=password][aria-invalid=true]'));
  await checkThemes(page, 'add-user');
  await submit(page, twice('long enough'));
  await see(rowWith(page, 'ann@pve'), 'night');
  await checkThemes(page, 'users');

  await press(link(page, 'Roles'));
  await press(button(page, 'Add role'));
  await fill(page, { Name: 'Looker', 'Manage storages and all volumes (Datastore.Allocate)': true });
  await checkThemes(page, 'add-role');
  await submit(page);
  await act(page, 'Looker', 'Edit', {
    'Manage storages and all volumes (Datastore.Allocate)': false,
    'See storages (Datastore.Audit)': true,
  });
  await checkThemes(page, 'roles');

  await press(link(page, 'Pools'));
  await add(page, 'Add pool', { Name: 'lab' });
  await act(page, 'lab', 'Edit', { local: true, Guests: '100, 101' });
  await see(rowWith(page, 'lab'), 'local');
  await act(page, 'lab', 'Edit', { fast: true, local: false, Guests: '101' });
  expect(await get('/pools')).toMatchObject([{ storage: 'fast', vms: '101' }]);
  await checkThemes(page, 'resource-pools');

  await press(link(page, 'Permissions'));
  await add(page, 'Add permission', {
    Path: '/pool/lab',
    'Granted to': 'Group',
    Group: 'night',
    Role: 'Looker',
  });
  await see(rowWith(page, 'night'), 'Looker');
  await checkView(page, 'permissions');
  await press(link(page, 'Users'));
  await open(page, 'ann@pve', 'Show privileges');
  await see(dialog(page), '/storage/fast');
});

test('an edit changes only what was edited', async ({ page }) => {
  await control('api', 'PUT', '/access/users/tenant@pve', { comment: 'old' });
  await page.goto('/access');
  await open(page, 'tenant@pve', 'Edit');
  expect(await button(page, 'Save').isDisabled()).toBe(true);
  await control('api', 'PUT', '/access/users/tenant@pve', { email: 'meanwhile@example.test' });
  await page.getByLabel('Expires').fill('2099-01-31');
  await submit(page, { Comment: '', Enabled: false });
  expect(await get('/access/users/tenant@pve')).toEqual({
    email: 'meanwhile@example.test',
    enable: 0,
    expire: Date.UTC(2099, 1, 1) / 1000 - 1,
    groups: [],
    tokens: {},
  });
});

test('a user without rights changes the password and adds second factors', async ({ visitor: page }) => {
  const own = { 'Your current password': 'a new password' };
  await logIn(page, 'nobody@pve');
  for (const place of ['SAN', 'High availability', 'Notifications', 'Cluster']) {
    await press(link(page, place));
    await page.getByRole('heading', { name: place }).waitFor();
    await see(page, 'You may not see this page');
  }
  await choose(button(page, 'nobody@pve'), 'My account');
  await press(button(page, 'Change password'));
  await send(page, { 'Your current password': 'wrong', ...twice('a new password') });
  await see(dialog(page), 'This password was not accepted');
  await send(page, { 'Your current password': setting('PASSWORD') });
  // The new password has ended this session, too.
  await type(
    page.getByRole('dialog', { name: 'Password changed' }).getByLabel('Password'),
    'a new password\n',
  );
  await gone(dialog(page));
  await choose(button(page, 'nobody@pve'), 'My account');

  await press(button(page, 'Add authenticator app'));
  await checkThemes(page, 'enrol');
  const key = await dialog(page).locator('.secret code').innerText();
  await submit(page, {
    'Name of the device': 'phone',
    ...own,
    'Code from the app': await control<string>('totp', key),
  });
  await add(page, 'Create recovery keys', own);
  await checkThemes(page, 'recovery-keys');
  const keys = (await takeSecret(page)).split('\n');
  expect(keys).toHaveLength(10);
  await add(page, 'Add token', { Name: 'mine' });
  await close(page);
  await see(page, 'nobody@pve!mine');
  await checkThemes(page, 'account');

  await choose(button(page, 'nobody@pve'), 'Log out');
  await page.waitForURL('/login');
  await submitLogin(page, 'nobody@pve', 'a new password');
  await type(field(page, 'Second factor'), `${keys[0]}\n`);
  await choose(button(page, 'nobody@pve'), 'My account');
  await act(page, 'phone', 'Edit', { 'Name of the device': 'tablet', ...own });
  await act(page, 'Recovery keys', 'Remove', own);
  expect(await get('/access/tfa/nobody@pve')).toMatchObject([{ description: 'tablet' }]);
});

test('an administrator unlocks a user, and removes a lost factor', async ({ page }) => {
  await control('lock_out', 'nobody@pve', 'a new password');
  await page.goto('/access');
  await see(rowWith(page, 'nobody@pve'), 'Locked out');
  await act(page, 'nobody@pve', 'Unlock');
  await see(rowWith(page, 'nobody@pve'), 'Enabled');
  await press(link(page, 'Second factors'));
  await act(page, 'tablet', 'Remove', { 'Your current password': setting('PASSWORD') });
  await see(page, 'None yet');
});

test('a token works until its secret is replaced', async ({ page }) => {
  await page.goto('/access/tokens');
  await add(page, 'Add token', { Name: 'backup', Comment: 'nightly' });
  const first = await takeSecret(page);
  expect(await control('status_with', first)).toBe(200);
  await act(page, 'admin@pve!backup', 'Edit', { 'Needs permissions of its own': false, Comment: '' });
  await see(rowWith(page, 'backup'), 'Same as its user');
  await checkThemes(page, 'tokens');
  await act(page, 'admin@pve!backup', 'Replace');
  expect(await control('status_with', await takeSecret(page))).toBe(200);
  expect(await control('status_with', first)).toBe(401);
});

test('a realm is added and synced', async ({ page }) => {
  await page.goto('/access/realms');
  await press(button(page, 'Add realm'));
  await fill(page, { Name: 'corp', Type: 'Active Directory', Server: '127.0.0.1', Domain: 'corp' });
  await see(dialog(page), '--mode ldaps --verify 1');
  await checkThemes(page, 'add-realm');
  await press(button(page, 'More options'));
  await submit(page, { Port: await control<string>('directory_port'), Encryption: 'Not encrypted' });
  await act(page, 'corp', 'Sync');
  await see(dialog(page), 'u1@corp');
  await see(page, /Last: Preview realm sync/);
  await checkThemes(page, 'sync');
  await close(page);
  expect(await control('pvesm', 'user', 'list')).not.toContain('u1@corp');
  await act(page, 'corp', 'Sync', { 'Only show what would change': false });
  await close(page);
  expect(await control('pvesm', 'user', 'list')).toContain('u1@corp');
  await control('pvesm', 'user', 'set', 'u1@corp', '--comment', 'on leave');
  await act(page, 'corp', 'Sync', {
    'What the directory no longer has': 'Remove, with its permissions',
    'Only show what would change': false,
  });
  await close(page);
  expect(await control('pvesm', 'user', 'list', '--output-format', 'json')).toContain('on leave');
  await act(page, 'corp', 'Edit', { Comment: 'Office' });
  await see(rowWith(page, 'corp'), 'Office');
  await checkThemes(page, 'realms');
});

test('all of that is removed again', async ({ page }) => {
  await control('api', 'PUT', '/pools', { poolid: 'lab', storage: 'fast', vms: '101', delete: 1 });
  await page.goto('/access');
  const made = {
    Permissions: '/pool/lab night Looker',
    Roles: 'Looker',
    Pools: 'lab',
    Groups: 'night',
    Users: 'ann@pve',
    'API tokens': 'admin@pve!backup',
    Realms: 'corp',
  };
  for (const [tab, name] of Object.entries(made)) {
    await press(link(page, tab));
    await act(page, name, 'Remove');
    await gone(button(page, `Actions for ${name}`));
  }
});

test('a notification target is tested', async ({ page }) => {
  await page.goto('/notifications');
  await see(page, 'alarms are sent to nobody');
  await add(page, 'Add target', {
    Type: 'Webhook',
    Name: 'chat',
    URL: await control<string>('webhook'),
    'Authorization header': 'Bearer hush',
  });
  await act(page, 'chat', 'Edit', { Receives: 'Only errors' });
  await act(page, 'chat', 'Test');
  await see(dialog(page), 'chat has accepted the message from n1');
  expect(await control('received')).toEqual(['Bearer hush']);
  await close(page);

  await press(button(page, 'Add target'));
  await fill(page, {
    Name: 'mail',
    Recipients: 'ops@example.test, boss@example.test',
    Sender: 'n1@example.test',
    Server: '127.0.0.1',
  });
  await checkThemes(page, 'add-target');
  await press(button(page, 'More options'));
  await submit(page, { Port: await control<string>('closed_port') });
  await open(page, 'mail', 'Test');
  await send(page);
  await see(dialog(page).getByRole('alert'), /connect/i);
  await close(page);
  await see(rowWith(page, 'ops@example.test'), 'The last message from n1 failed');
  await link(page, /^Storage.*Needs attention/).waitFor();
  await add(page, 'Alarm settings', { 'A storage is full from (%)': '90' });
  await see(page, 'full from 90 %');
  await checkThemes(page, 'notifications');
  await act(page, 'mail', 'Remove');
  expect(await get('/cluster/monitor/targets')).toMatchObject([{ name: 'chat', severity: 'error' }]);
});

test('nobody locks themselves out', async ({ page }) => {
  const refused = () =>
    dialog(page).locator('[type=submit][aria-description^="You would lock yourself out"]').waitFor();
  await page.goto('/access/realms');
  await open(page, 'pve', 'Edit');
  await fill(page, { 'Second factor': 'Required' });
  await refused();
  await close(page);
  await press(link(page, 'Permissions'));
  await press(button(page, 'Actions for / admin@pve Administrator'));
  await page.getByRole('menuitem', { name: /^Remove.*lock yourself out/, disabled: true }).press('Escape');
  await press(button(page, 'Add permission'));
  await fill(page, { Path: '/', User: 'admin@pve', Role: 'NoAccess' });
  await refused();
});

test('a certificate of our own', async ({ page }) => {
  const [certificate, key] = await control<[string, string]>('make_certificate', 'storage.example.test');
  await page.goto('/cluster/certificates');
  await see(page, 'Renewed by storaged');
  await open(page, 'n1', 'Use your own');
  await page.getByLabel('Read from a file: Certificate').setInputFiles(certificate);
  await page.getByLabel('Read from a file: Private key').setInputFiles(key);
  await checkThemes(page, 'add-certificate');
  await submit(page);
  await see(rowWith(page, 'storage.example.test'), 'Expires soon');
  await press(button(page, 'Details of n1'));
  await checkThemes(page, 'certificates');
  await act(page, 'n1', 'Remove');
  await see(page, 'Renewed by storaged');
});

test('options', async ({ page }) => {
  await control('api', 'PUT', '/cluster/options', { bwlimit: 'clone=1000' });
  await page.goto('/cluster/options');
  for (const [title, values] of Object.entries<Record<string, string>>({
    'Migration and high availability': { 'Network for migrations': '10.1.0.0/24' },
    'Bandwidth limits (MiB/s)': { 'Moving a volume': '50' },
    'Guests after an outage': { 'First, in this order': 'db,web' },
  })) {
    await press(button(region(page, title), 'Edit'));
    await submit(page, values);
  }
  expect(await get('/cluster/options')).toEqual({
    migration: { type: 'secure', network: '10.1.0.0/24' },
    bwlimit: 'move=51200,clone=1000',
  });
  await see(page, 'db,web');
  await checkThemes(page, 'options');
});

test('the version and the manual', async ({ page }) => {
  await page.goto('/ha');
  await see(page, 'needs a cluster with three votes');
  await see(page, `storaged ${((await get('/version')) as { storaged: string }).storaged}`);
  await page.goto((await link(page, 'Help for this page').getAttribute('href')) ?? '');
  await press(link(page, 'fence device'));
  await see(page.locator(':target'), 'Add a fence device');
  await checkAccessibility(page);
  await press(link(page, 'delays and the other rules'));
  await see(page.locator(':target'), 'Automatic fencing');
  await press(link(page.getByRole('main'), 'Fence a node'));
  await see(page, 'Fence a lost node');
});
