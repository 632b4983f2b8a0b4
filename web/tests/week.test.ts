// An administrator's week without a terminal, by keyboard; each day builds on those before. The scene is in
// tests/web/test_week.py. What needs a real SAN is in lab-week.test.ts.
import { act, add, close, dialog, fill, open, send, submit } from './forms';
import { checkThemes, checkView, control, expect, logIn, test } from './harness';
import { choose, press } from './keyboard';
import { button, gone, link, problems, region, row, rowWith, see } from './locate';

test('Monday: a colleague gets limited rights', async ({ page }) => {
  const password = 'for one storage';
  await page.goto('/');
  await press(link(page, 'Access'));
  await add(page, 'Add user', { Name: 'ann', 'New password': password, 'Repeat the password': password });
  await press(link(page, 'Permissions'));
  await add(page, 'Add permission', { Path: '/storage/old', User: 'ann@pve', Role: 'PVEDatastoreAdmin' });

  await logIn(page, 'ann@pve', password);
  await row(page, 'old').waitFor();
  expect(await row(page, 'shared').count()).toBe(0);
  await see(page, 'Your rights hide some checks');
  await press(link(page, 'old'));
  await act(page, 'vm-300-disk-0.qcow2', 'Take snapshot', { Name: 'monday' });
});

test('Tuesday: a guest migrates, and another one says why it cannot', async ({ page }) => {
  await page.goto('/guests');
  await press(button(page, 'Details of web'));
  await link(page, 'shared:100/vm-100-disk-0.raw').waitFor();
  await checkView(page, 'guests');
  await open(page, 'build', 'Migrate');
  await fill(page, { n2: true });
  await see(dialog(page), 'vda: is on a storage that is not shared');
  await gone(dialog(page).getByText('Checking').first());
  expect(await button(page, 'Migrate to n2').isDisabled()).toBe(true);
  await checkThemes(page, 'migrate-refused');
  await close(page);

  await open(page, 'web', 'Migrate');
  await fill(page, { n2: true });
  await see(dialog(page), 'vda: n2 can use it');
  await checkThemes(page, 'migrate');
  await submit(page);
  await link(rowWith(page, 'web'), 'n2').waitFor();
  await control('wait_writes', 'n2');
  await add(page, 'Migrate all guests of a node', { 'Source node': 'n2', 'Target node': 'n1' });
  await control('wait_writes', 'n1');
});

test('Wednesday: the guest comes under HA', async ({ page }) => {
  await page.goto('/ha');
  await see(problems(page), 'HA needs automatic fencing');
  await checkThemes(page, 'ha-unused');
  await add(page, 'Turn on automatic fencing');
  await gone(problems(page));
  await press(link(page, 'Guests'));
  await act(page, 'web', 'Put under HA', { Comment: 'the shop' });
  await press(link(page, 'Under HA'));
  await see(page, /Any one node may fail; its guests restart in about \d+ s/);

  await add(page, 'Add group', { Name: 'front', 'Run on n1': 'priority 2', 'Run on n2': 'Yes' });
  await act(page, 'front', 'Edit', { 'Run on n3': 'Yes' });
  await see(page, 'Preferably on n1 (2), n2, n3');
  await act(page, 'front', 'Remove');
  await press(button(page, 'Add rule'));
  await fill(page, { Name: 'licence', 'vm:web': true, 'Run on n1': 'Yes', 'Never on other nodes': true });
  await checkThemes(page, 'add-rule');
  await send(page);
  await see(dialog(page), "vm:web can then no longer fail over from node 'n1'");
  await send(page);
  await gone(dialog(page));
  await see(page, 'If n1 fails, vm:web will not restart');
  await act(page, 'licence', 'Edit', { 'Run on n2': 'Yes', 'Run on n3': 'Yes' });
  await see(page, 'Any one node may fail');
  await page.getByRole('heading', { level: 1 }).scrollIntoViewIfNeeded();
  await checkView(page, 'ha');
  await act(page, 'licence', 'Remove');
});

test('Thursday: maintenance', async ({ page }) => {
  await page.goto('/ha');
  await press(page.getByRole('switch', { name: 'Maintenance: n2' }), 'Space');
  await submit(page);
  await see(row(page, 'n2'), 'In maintenance');
  await open(page, 'vm:web', 'Migrate');
  expect(await dialog(page).locator('option').allInnerTexts()).toEqual(['n3']);
  await submit(page);
  await control('wait_writes', 'n3');
  await press(page.getByRole('switch', { name: 'Maintenance: n2' }), 'Space');
  await submit(page);
  await add(page, 'Disarm HA');
  await see(page, 'HA is disarmed: no guest restarts');
  await add(page, 'Arm HA');
  await act(page, 'vm:web', 'Edit', { Comment: '' });
  await gone(page.getByText('the shop'));
  await see(page, 'Any one node may fail');
  await see(row(page, 'n3'), /^armed/);
});

test('Friday: a node is lost', async ({ page }) => {
  await page.goto('/ha');
  await see(page, 'Any one node may fail');
  await control('define_wiki');
  await control('power_off', 3);
  await see(page.getByRole('timer'), /\d+ s left/);
  await see(page, 'A node is lost. Waiting to restart: vm:web');
  await checkThemes(page, 'failover');
  await control('wait_writes', 'n1', 'n2');
  await see(rowWith(region(page, 'Guests'), 'vm:web'), /^n[12]$/);
  await see(row(page, 'n3'), 'Lost');
  await act(page, 'n3', 'Confirm that n3 is off', { 'Type n3 to confirm': 'n3' });
  await press(link(page, /^Storage/));
  await see(problems(page), 'n3 is offline: web was restarted; wiki was not restarted');
  await checkThemes(page, 'lost-node');
  await press(link(page, 'Guests'));
  await see(problems(page), 'The state of the guests on n3 is not known');
  await see(page, /running; no answer from n3/);
  await button(page, 'Start on another node').waitFor();
  await checkThemes(page, 'stranded');
  await add(page, 'Start on another node', { 'Target node': 'n1' });
  await link(rowWith(page, 'wiki'), 'n1').waitFor();
  await act(page, 'wiki', 'Switch off');
  await press(link(page, /^Storage/));
  await press(button(problems(page), /^Acknowledge/).first());
  await see(problems(page), 'Acknowledged by admin@pve');
  await control('power_on', 3);
  await press(link(page, /^High availability/));
  await see(page, 'Any one node may fail');
  await act(page, 'vm:web', 'Take out of HA');
  await see(page, 'No guest is under HA');
});

test('Saturday: a storage is drained', async ({ page }) => {
  const target = (id: string) => press(page.getByRole('checkbox', { name: new RegExp(`^${id} `) }), 'Space');
  await page.goto('/storage');
  await choose(button(page, 'Actions for old'), /^Drain/);
  await target('shared');
  await see(problems(page), 'tools.iso: no chosen target holds this content type');
  await checkThemes(page, 'drain-blocked');
  await target('media');
  await see(rowWith(page, 'tools.iso'), 'media');
  await checkView(page, 'drain');
  await add(page, 'Drain old', { 'Bandwidth limit (MiB/s)': '0.05' });
  await page.reload();
  await region(page, 'Progress').getByRole('progressbar').waitFor();
  await checkThemes(page, 'draining');
  await add(page, 'Cancel the drain');
  await see(page, 'Move the volumes to');
  await control('wait_idle');
  await page.reload();
  await add(page, 'Drain old');
  await see(page, 'old is disabled');
  await checkThemes(page, 'drained');
  await control('check_drained');
});

test('Sunday: a power agent is tried', async ({ page }) => {
  const bmc = await control<Record<string, string>>('start_bmc');
  await page.goto('/ha');
  await open(page, 'n2', 'Add power agent');
  await fill(page, { 'Power agent': 'fence_ipmilan', 'IPMI 2.0': true });
  await press(button(page, 'More options'));
  await submit(page, { 'Cipher suite': '3', ...bmc });
  await see(row(page, 'n2'), 'fence_ipmilan');
  await act(page, 'n2', 'Test power agent');
  await see(dialog(page), 'It reports that n2 is on');
  await close(page);
  await act(page, 'n2', 'Remove power agent');
  await gone(page.getByText('fence_ipmilan'));
});

test("Sunday night: the colleague's open page shows a lost node", async ({ page }) => {
  await page.goto('/');
  await logIn(page, 'ann@pve', 'for one storage');
  await row(page, 'old').waitFor();
  await control('power_off', 3);
  await see(problems(page), 'n3 is offline');
  await see(page.getByRole('navigation'), 'Offline');
  await control('power_on', 3);
  await gone(page.getByRole('navigation').getByText('Offline'));
});
