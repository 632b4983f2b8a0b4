// See tests/web/test_datacenter.py. The last test switches nodes off.
import type { Page } from 'playwright-core';
import { exampleSan } from '../src/views/san/example';
import {
  checkAccessibility,
  checkLooks,
  checkThemes,
  checkView,
  control,
  expect,
  logIn,
  test,
} from './harness';
import { choose, press } from './keyboard';
import { button, gone, link, problems, reach, region, rowWith, see } from './locate';
import { frameTimes, median, startCpuClock } from './measure';

const DISK = 'vm:100/vm-100-disk-0.qcow2';
const WWID = '36000000000000000000000000ab00001';
const pvesm = (node: number, ...words: string[]) => control<string>('pvesm', node, ...words);
const cell = (page: Page, name: string) => page.getByRole('gridcell', { name });
const cursorLabel = (page: Page) =>
  page
    .getByRole('grid')
    .evaluate((grid) => document.getElementById(grid.getAttribute('aria-activedescendant') ?? '')?.ariaLabel);

async function expectFitsPhone(page: Page) {
  await page.setViewportSize({ width: 390, height: 800 });
  await expect
    .poll(() => page.getByRole('main').evaluate((main) => main.scrollWidth - main.clientWidth))
    .toBe(0);
}

test('the SAN tells whose fault lost paths are, as it happens', async ({ page }) => {
  await page.goto('/san');
  await expect.poll(() => cell(page, '4 of 4 paths').count()).toBe(6);
  await control('set_fabric', 2, false);
  await see(problems(page), /so it is not the array: check n2's cable/);
  await expect.poll(() => cell(page, 'n2: lost').count()).toBe(2);
  await checkView(page, 'san');

  await press(page.getByRole('grid'), 'n');
  await expect.poll(() => cursorLabel(page)).toBe('n2: 2 of 4 paths');
  await page.keyboard.press('Enter');
  await see(rowWith(page, 'n2'), 'lost, faulty');
  await region(page, 'I/O of all nodes').getByRole('img', { name: 'Latency: 12 ms' }).waitFor();
  await checkView(page, 'lun');

  await page.goBack();
  await link(page, 'Ports').click();
  await see(rowWith(page, 'n2'), '0 of 2 paths');
  await checkView(page, 'ports');

  await page.goBack();
  for (const node of [1, 3]) await control('set_fabric', node, false);
  await see(problems(page), 'Array ports 10.77.2.201:3260 and 10.77.2.202:3260 do not answer any node');
  await expectFitsPhone(page);
  for (const node of [1, 2, 3]) await control('set_fabric', node, true);
  await gone(problems(page));
});

test('the first page has the lost paths, and the counts follow it', async ({ page }) => {
  await page.goto('/storage');
  await see(rowWith(page, 'vm'), 'all 3');
  await control('set_fabric', 2, false);
  await see(problems(page), /so it is not the array: check n2's cable/);
  for (const view of ['Storage', 'SAN']) await link(page, new RegExp(`^${view}.*attention: ?1$`)).waitFor();
  for (const node of [1, 3]) await control('set_fabric', node, false);
  await see(problems(page), 'Array ports 10.77.2.201:3260 and 10.77.2.202:3260 do not answer any node');
  await expect.poll(() => problems(page).getByRole('listitem').count()).toBe(1);
  await checkLooks(page, 'one-cause');
  for (const node of [1, 2, 3]) await control('set_fabric', node, true);
  await gone(problems(page));
});

// No test machine has 96 000 paths: here alone the two answers about the SAN are generated.
test('1000 LUNs on 24 nodes: only the rows in sight exist', async ({ page }) => {
  const { san, ports, lun } = exampleSan({
    nodes: 24,
    luns: 1000,
    isLost: ({ node, host }) => node === 'hv07' && host === 2,
  });
  san.luns.forEach((lun) => Object.assign(lun, { vendor: 'IBM', product: '2145', storages: ['ibm'] }));
  delete lun(3).nodes.hv22;
  await page.route('**/cluster/luns?*', (route) => route.fulfill({ json: { data: san } }));
  await page.route('**/cluster/ports', (route) => route.fulfill({ json: { data: ports } }));
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.goto('/san');
  await see(problems(page), 'its port host2');
  await checkView(page, 'san-24-nodes');

  const cpuTime = await startCpuClock(page);
  const frames = await frameTimes(page);
  console.log(
    `scrolling: median frame ${median(frames)} ms, ${Math.round((await cpuTime()) / frames.length)} ms of CPU each`,
  );
  await page.getByRole('main').evaluate((main) => main.scrollTo(0, main.scrollHeight));
  await link(page, 'db-1000').waitFor();
  expect(await page.locator('tr').count()).toBeLessThan(60);
  for (const key of ['n', 'n']) await page.getByRole('grid').press(key);
  await expect.poll(() => cursorLabel(page)).toBe('hv22: not seen');
});

test('the wizard refuses LUNs that are not known to be empty', async ({ page }) => {
  await page.goto('/storage/add/lun');
  await see(rowWith(page, 'prod-1'), "can't be shown to be empty");
  expect(await page.getByRole('radio', { disabled: true }).count()).toBe(2);
  expect(await button(page, 'Next').isDisabled()).toBe(true);
  await checkAccessibility(page);
  await expectFitsPhone(page);
});

test('a task of another node is followed and stopped', async ({ page }) => {
  const task = region(page, 'Task');
  await page.goto('/tasks');
  await see(page, 'No tasks yet');
  await pvesm(2, 'snapshot', 'add', DISK, 'before');
  await pvesm(2, 'resize', DISK, '+1M');
  await control('begin_import', 2, '101/vm-101-disk-0.raw');
  await link(page.getByRole('contentinfo'), /Import volume/).click();
  await see(task, 'on n2');
  await control('feed', 1);
  await task.getByRole('progressbar', { name: 'Import volume' }).waitFor();
  await checkView(page, 'tasks');
  await page.reload();
  await expectFitsPhone(page);
  await button(task, 'Stop').click();
  await see(task.getByRole('status'), 'Stopped');
  await see(task.getByRole('log'), 'received interrupt');
  expect(await pvesm(1, 'list', 'vm')).not.toContain('vm-101');
});

test('an auditor sees the actions, and why they are grey', async ({ visitor: page }) => {
  await logIn(page, 'auditor@pve');
  await link(page, /^SAN/).click();
  await reach(button(page, 'Rescan'));
  await see(page.getByRole('tooltip'), 'Needs Sys.Modify on /');
  await button(page, 'Actions for prod-1').click();
  await expect
    .poll(() => page.getByRole('menuitem', { name: 'Needs Sys.Modify on /', disabled: true }).count())
    .toBe(3);
});

test('the cluster shows a migration and takes it back', async ({ page }) => {
  await page.goto('/cluster');
  await see(page, 'No migration is under way');
  await pvesm(1, 'activate', DISK);
  await pvesm(1, 'migrate', 'prepare', DISK, '--target', 'n2');
  await see(rowWith(page, DISK), 'Prepared');
  await see(rowWith(region(page, 'Nodes'), 'n3'), 'In sync');
  await checkView(page, 'cluster');
  await choose(button(page, `Actions for ${DISK}`), 'Take back');
  await see(page.getByRole('dialog'), `n1 keeps ${DISK}`);
  await press(button(page, 'Take back the migration'));
  await see(page, 'No migration is under way');
  expect(JSON.parse(await pvesm(1, 'holders', DISK, '--output-format', 'json'))).toMatchObject([
    { node: 'n1' },
  ]);

  await link(page, /^Ceph/).click();
  await see(page, 'No Ceph cluster is known');
});

test('a dead node keeps its last figures and blocks nothing', async ({ page }) => {
  await page.goto('/nodes/n3');
  await see(page, '4 of 4 sessions');
  await see(rowWith(page, 'vm'), 'of 2 GiB');
  await button(page, 'Check all now').waitFor();
  await checkView(page, 'node');
  await pvesm(3, 'alloc', 'vm', '300', 'vm-300-disk-0.raw', '1M');
  await pvesm(3, 'activate', 'vm:300/vm-300-disk-0.raw');
  await control('power_off', 3);
  await see(problems(page), 'n3 is offline');
  await see(rowWith(page, 'vm').and(page.locator('.is-away')), 'of 2 GiB');
  await see(region(page, 'What n3 holds'), 'vm-300-disk-0.raw');
  await checkView(page, 'dead-node');
  expect(await button(page, /^Take over/).isDisabled()).toBe(true);
  // A directory can't fence, so the user must vouch for a takeover.
  await press(button(page, 'Fence…'));
  await press(button(page, 'Fence n3'));
  await page.getByRole('dialog').getByRole('alert').waitFor();
  await press(button(page, 'Cancel'));
  await see(page, 'n3 may still write to vm');
  await press(button(page, /^Take over/));
  await see(page, 'Type n3 to confirm');
  await press(button(page, 'Cancel'));
  await checkThemes(page, 'dead-node');
  await link(page, /^Storage/).click();
  await see(problems(page), 'n3 is offline');
  await see(problems(page), 'n3 still holds 1 volume of vm');
  await checkThemes(page, 'problems');

  await link(page, /^SAN/).click();
  await expect.poll(() => cell(page, 'n3: not known').count()).toBe(2);
  await page.goto(`/san/${WWID}`);
  await see(page, 'Current figures from n3 are missing.');
  await link(page, /^Tasks/).click();
  await see(page, 'offline nodes are missing: n3');
  await link(page, /^Cluster/).click();
  await see(page, 'Quorate: 2 of 3 nodes');
  await see(page, 'Votes online: 2 of 3');
  await control('power_off', 2);
  await see(problems(page), 'No quorum: 1 of 3 nodes');
  await expectFitsPhone(page);
  await checkAccessibility(page);
});
