// The storage list and Add in a cluster. The scene is in tests/web/test_three_nodes.py.
import { checkAccessibility, checkThemes, checkView, control, expect, submitLogin, test } from './harness';
import { button, field, gone, link, row, see } from './locate';
import { median, timeOf } from './measure';

for (const tag of ['en', 'uk'])
  test(`the login and the first page are at most 300 kB, with fonts: ${tag}`, async ({ visitor: page }) => {
    // Reasons without a code load translations of their own.
    const data = [
      'volume ibm:vm-1-a: cannot read its snapshots: out of memory',
      "can't connect to multipathd: Connection refused",
      'LUN 3600 is write-protected; lift that on the array',
    ].map((summary, at) => ({ node: 'n1', check: 'any', severity: 'error', code: `ANY_${at}`, summary }));
    await page.route('**/cluster/problems*', (route) => route.fulfill({ json: { data } }));
    await page.goto('/');
    await field(page, 'User').waitFor();
    // It takes effect with the login.
    await page.evaluate((chosen) => localStorage.setItem('language', chosen), tag);
    await submitLogin(page);
    await page.locator(`html[lang=${tag}]`).waitFor();
    await row(page, 'images').waitFor();
    await see(page, 'multipathd');
    if (tag !== 'en')
      for (const english of [/its snapshots/, /connect to/, /write-protected/])
        await gone(page.getByText(english));
    const files = await page.evaluate(async () => {
      await document.fonts.ready;
      return performance
        .getEntries()
        .filter((entry) => entry instanceof PerformanceResourceTiming)
        .map(({ name, transferSize }) => ({ name, transferSize }));
    });
    const bytes = files.reduce((sum, { transferSize }) => sum + transferSize, 0);
    console.log(`first page, ${tag}: ${Math.round(bytes / 1000)} kB in ${files.length} requests`);
    expect(files.find(({ name }) => name.endsWith('.woff2'))?.transferSize).toBeGreaterThan(10_000);
    expect(bytes).toBeLessThanOrEqual(300_000);
  });

test('a change on another node appears by itself', async ({ page }) => {
  const begun = Date.now();
  await page.goto('/storage', { waitUntil: 'commit' });
  console.log(`storage list with an empty cache: ${(await timeOf(page, 'table a')) - begun} ms`);
  await link(page, 'images').click();
  await see(page, 'No volumes yet');
  const delays = [];
  for (const vmid of [101, 102, 103, 104, 105]) {
    const [seen, asked] = await Promise.all([
      timeOf(page, `table a[href*="vm-${vmid}-"]`),
      control<number>('alloc_on_n2', vmid),
    ]);
    delays.push(seen - asked);
  }
  console.log(`a volume created on n2, shown through n1: ${median(delays)} ms`);
});

test('Add waits until each chosen node can use the storage', async ({ page }) => {
  await page.goto('/storage/add/dir');
  await field(page, 'Path').fill('/srv/spare');
  await see(page, 'n3 cannot use it');
  await see(page, 'n2 can use it');
  expect(await button(page, 'Add storage').isDisabled()).toBe(true);
  await checkView(page, 'add');
  await button(page, 'Leave n3 out').click();
  await button(page, 'Mark it as shared').click();
  await button(page, 'Add storage').click();
  await see(row(page, 'spare'), '2 of 3');
  expect(await control('api', 'GET', '/storage/spare')).toMatchObject({ nodes: 'n1,n2', shared: 1 });
});

test('a failure says where it happened', async ({ page }) => {
  const now = Math.floor(Date.now() / 1000);
  const scan = (node: string, status: string, starttime: number) => ({
    upid: `UPID:${node}:`,
    type: 'lunscan',
    id: '',
    user: 'admin@pve',
    node,
    status,
    starttime,
    endtime: now,
  });
  const tasks = [scan('n1', 'OK', now), scan('n2', 'timeout', now - 1)];
  const summary = 'lvm: its worker was not ready after 12.3 s';
  const late = { node: 'n2', severity: 'warning', code: 'CHECK_FAILED', object: 'lvm', summary, since: now };
  await page.route('**/api2/**/cluster/tasks', (route) => route.fulfill({ json: { data: tasks } }));
  await page.route('**/api2/**/doctor*', (route) => route.fulfill({ json: { data: [late] } }));
  await page.goto('/storage');
  await see(page.getByRole('contentinfo'), 'Failed: Rescan SAN (n2)');
  await see(page, 'Last: Rescan SAN (n1), OK');
  await see(page, /lvm on .*n2.* could not be checked/);
  await checkThemes(page, 'failures');
});

test('Add has one entry for LVM, and the wizard keeps its address', async ({ page }) => {
  await page.goto('/storage');
  await button(page, 'Add').click();
  await page.getByRole('menuitem', { name: /^example/ }).waitFor();
  expect(await page.getByRole('menuitem', { name: /^(LUN|LVM) / }).count()).toBe(1);
  await checkThemes(page, 'add-menu');
  await page.getByRole('menuitem', { name: /^LVM / }).click();
  await page.locator('a[href="/storage/add/lun"]').click();
  await see(page, 'Which LUN?');
});

test('the form of another plugin comes from the schema', async ({ page }) => {
  await page.goto('/storage');
  await button(page, 'Add').click();
  await page.getByRole('menuitem', { name: /^example/ }).click();
  await field(page, 'Path').fill('/srv/filer');
  await button(page, 'More options…').click();
  await field(page, 'max-volumes').fill('many');
  await see(page, 'Correct max-volumes.');
  await field(page, 'max-volumes').fill('7');
  await button(page, 'Add storage').click();
  await row(page, 'filer').waitFor();
  expect(await control('api', 'GET', '/storage/filer')).toMatchObject({ type: 'example', 'max-volumes': 7 });
  await control('api', 'DELETE', '/storage/filer');
  await gone(row(page, 'filer'));
});

test('the exports of an NFS server are offered', async ({ page }) => {
  await page.goto('/storage/add/nfs');
  await field(page, 'Server').fill('127.0.0.1');
  await page.getByRole('radio', { name: '/vm' }).check();
  await see(page, 'pvesm add nfs vm --content images --server 127.0.0.1 --export /vm');
  await see(page, 'n2 cannot use it');
  await checkAccessibility(page);
});

test('a lost NFS server affects only its own row', async ({ page }) => {
  await page.goto('/storage');
  await control('define_nfs');
  await see(row(page, 'archive'), /Active|Not available/);
  await control('nfs', 'kill');
  await see(page, 'archive does not answer');
  await see(page.locator('[aria-live]'), 'archive: Does not answer');
  await see(row(page, 'images'), 'all 3');
  await see(page, /refuses connections on port 2049.*No known guest uses it/);
  await checkView(page, 'storages');

  // The height of the NFS row depends on whether this kernel could mount it.
  await page.getByRole('searchbox').fill('dir');
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.setViewportSize({ width: 390, height: 800 });
  await link(page, 'n2').waitFor({ state: 'hidden' });
  await checkView(page, 'phone');
  expect(await page.getByRole('main').evaluate((main) => main.scrollWidth - main.clientWidth)).toBe(0);
  await link(page, 'See why').first().click();
  await see(row(page, 'n1'), 'Does not answer');
  await checkAccessibility(page);
  await control('nfs', 'start');
  await see(row(page, 'n1'), /Active|Not available/);
});

test('a lost node keeps its last figures, and without quorum nothing can be changed', async ({ page }) => {
  await control('alloc_on_n2', 999);
  await page.goto('/nodes/n3/local/nodes');
  await see(row(page, 'n3'), '30 %');
  await control('stop_node', 3);
  await see(row(page, 'n3'), /30 of 100 MiB.* ago/);
  await expect.poll(() => button(page, 'Upload').getAttribute('aria-description')).toBe('n3 is offline');
  expect(await button(page, 'Edit').isEnabled()).toBe(true);
  await page.goto('/storage/images/volumes?q=vm-999');
  await see(page, 'not known for n3');
  await button(page, /^Actions for vm-999/).click();
  await page.getByRole('menuitem', { name: /^Remove.*A guest of n3 may have it/, disabled: true }).waitFor();
  await page.goto('/storage/images/drain?to=backup');
  expect(await button(page, 'Drain images').getAttribute('aria-description')).toMatch(/^Wait until n3/);
  const drain = { storage: 'images', state: 'draining', node: 'n3' };
  await page.route('**/api2/**/images/drain', (route) => route.fulfill({ json: { data: drain } }));
  await page.goto('/storage/images/drain');
  await see(page, 'The drain has stopped');
  await checkThemes(page, 'drain-of-lost-node');
  const states = [{ node: 'n2', state: 'fenced', problems: [] }];
  await page.route('**/api2/**/cluster/node-states', (route) => route.fulfill({ json: { data: states } }));
  await page.goto('/cluster');
  await see(row(page, 'n2'), 'Fenced');
  await checkThemes(page, 'fenced-node');
  await link(page, 'Members').click();
  await see(page, 'Members of');
  await see(row(page, 'n2'), 'Fenced');
  await checkThemes(page, 'fenced-member');
  await page.unrouteAll();
  await page.goto('/nodes/n3/local/nodes');
  await control('stop_node', 2);
  await see(page, 'No quorum: 1 of 3 nodes');
  expect(await button(page, 'Edit').getAttribute('aria-description')).toBe('No quorum');
  await page.goto('/nodes/n3');
  await see(page, 'Without quorum it cannot be fenced');
});
