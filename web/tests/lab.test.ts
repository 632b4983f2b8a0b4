// One story on three real nodes, by keyboard; each test builds on those before. See tests/lab/scenarios/lab_web.py.
import type { Page } from 'playwright-core';
import { setting } from './control';
import { checkAccessibility, checkView, control, expect, logIn, test } from './harness';
import { choose, press, type } from './keyboard';
import { button, field, gone, link, problems, reach, region, rowWith, see } from './locate';

const NODES = [1, 2, 3];
const DISK = 'filer:100/vm-100-disk-0.qcow2';
const DISK_FILE = '/mnt/pve/filer/images/100/vm-100-disk-0.qcow2';
const wwid = (n: number) => `36000000000000000000000000ab0000${n}`;

const on = (node: number, script: string) => control<string>('on', node, script);
const fault = (...words: (string | number)[]) => control('fault', ...words);

async function expectOnAllNodes(page: Page, storage: string) {
  await page.waitForURL((url) => url.pathname === '/storage');
  await see(rowWith(page, storage), 'all 3');
  for (const node of NODES) {
    expect(
      JSON.parse(await on(node, `pvesm status --storage ${storage} --output-format json`)),
    ).toMatchObject([{ active: 1, shared: 1 }]);
  }
}

test('log in and add NFS by scan', async ({ visitor: page }) => {
  await page.goto('/');
  await type(field(page, 'User'), setting('USER'));
  await type(page.getByLabel('Password'), `${setting('PASSWORD')}\n`);
  await choose(button(page, 'Add'), /^NFS/);
  await type(field(page, 'Server'), '10.77.1.253');
  await press(page.getByRole('radio').first(), 'Space');
  await reach(page.getByRole('radio', { name: '/vm2' }), 'ArrowDown');
  await type(field(page, 'ID'), 'filer');
  await press(page.getByRole('checkbox', { name: 'ISO images' }), 'Space');
  for (const node of NODES) await see(page, `n${node} can use it`);
  await checkAccessibility(page);
  await press(button(page, 'Add storage'));
  await expectOnAllNodes(page, 'filer');
});

test('add ibm on a LUN with the wizard, erasing the data on it', async ({ page }) => {
  await on(1, `mkswap -L old /dev/mapper/${wwid(1)} && pvesm lun list --fresh 1`);
  await page.goto('/storage');
  await choose(button(page, 'Add'), /^LVM /);
  await press(page.locator('a[href="/storage/add/lun"]'));
  await press(page.getByRole('radio', { name: 'b00001' }), 'Space');
  expect(await button(page, 'Next').isDisabled()).toBe(true);
  await type(field(page, /end of the WWID/), 'b00001\n');
  await type(field(page, 'Name'), 'ibm\n');
  expect(await field(page, 'ID').inputValue()).toBe('ibm');
  await press(button(page, 'Next'));
  await expect.poll(() => page.getByText('4 of 4 paths, 1 GiB').count()).toBe(3);
  await see(region(page, 'What will be made'), 'without a lock manager');
  await checkView(page, 'lun-wizard');
  await press(button(page, 'Erase the LUN and add ibm'));
  await expectOnAllNodes(page, 'ibm');
  expect(await on(3, 'vgs --noheadings -o lock_type ibm')).toBe('');
});

test('upload, take a snapshot and roll back', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  await page.goto('/storage/filer');
  await press(button(page, 'Upload').first());
  const chooser = page.waitForEvent('filechooser');
  await press(dialog.getByLabel('File', { exact: true }), 'Space');
  await (
    await chooser
  ).setFiles({ name: 'tools.iso', mimeType: '', buffer: Buffer.from('from the browser') });
  await press(button(dialog, 'Upload'));
  await link(page, 'tools.iso').waitFor();
  await expect.poll(() => on(3, 'cat /mnt/pve/filer/template/iso/tools.iso')).toBe('from the browser');

  await on(1, `pvesm alloc filer 100 '' 8M --format qcow2 && qemu-io -c 'write -P 1 0 4k' ${DISK_FILE}`);
  await press(link(page, /^Disks/));
  await choose(button(page, /Actions for vm-100-disk-0/), 'Take snapshot');
  await type(field(dialog, 'Name'), 'before\n');
  await gone(dialog);
  expect(await on(1, `qemu-io -c 'write -P 2 0 4k' ${DISK_FILE} && pvesm snapshot list ${DISK}`)).toContain(
    'before',
  );
  await press(link(page, /^vm-100-disk-0/), 'Space');
  await press(button(page, /^Roll back/));
  await press(button(dialog, 'Roll back to before'));
  await gone(dialog);
  await on(2, `qemu-io -r -c 'read -P 1 0 4k' ${DISK_FILE}`);
});

test('repair the pool', async ({ page }) => {
  await page.goto('/ceph');
  await see(rowWith(region(page, 'POOL_APP_NOT_ENABLED'), 'kube'), /of RBD, no others/);
  expect(await control('applications', 'kube')).toEqual([]);
  await press(button(page, 'Enable rbd on kube'));
  await see(page, 'Solved');
  expect(await control('applications', 'kube')).toEqual(['rbd']);
});

test('follow and stop a task of another node', async ({ page }) => {
  await page.goto('/storage');
  await control('begin_import', 2, 'filer:101/vm-101-disk-0.raw');
  await press(link(page.getByRole('contentinfo'), /Import volume/));
  const task = region(page, 'Task');
  await see(task, 'on n2');
  await task.getByRole('progressbar', { name: 'Import volume' }).waitFor();
  await press(button(task, 'Stop'));
  await see(task.getByRole('status'), 'Stopped');
  expect(await on(2, 'pvesm list filer')).not.toContain('vm-101');
});

test('a change on one node shows in the browser of another', async ({ page }) => {
  await page.goto('/storage');
  await see(rowWith(page, 'ibm'), 'all 3');
  await on(3, 'pvesm add dir shelf --path /srv/shelf --content iso');
  const times: number[] = [];
  for (let round = 0; round < 5; round++) {
    const [content, label] = round % 2 ? ['iso', 'ISO images'] : ['snippets', 'Snippets'];
    const element = await rowWith(page, 'shelf').elementHandle();
    const [seen, sent] = await Promise.all([
      page.waitForFunction(
        ([element, label]) => element?.textContent?.includes(label) && Date.now(),
        [element, label] as const,
        { polling: 20 },
      ),
      control<number>('set_content', 3, 'shelf', content),
    ]);
    times.push(Math.round(Number(await seen.jsonValue()) - sent));
  }
  console.log(`from the request to n3 until n1's page shows it: ${times.join(', ')} ms`);
});

test('lose paths and see whose fault it is', async ({ page }) => {
  await page.goto('/san');
  await page.getByRole('gridcell', { name: 'n2: 4 of 4 paths' }).waitFor();
  await fault('path-down', 2, 2);
  await see(problems(page), /Other nodes reach 10.77.2.201:3260 and 10.77.2.202:3260.*check n2's cable/);
  await page.getByRole('gridcell', { name: 'n2: 2 of 4 paths' }).waitFor();
  await checkAccessibility(page);
  await fault('path-up', 2, 2);
  await gone(problems(page));
});

test('rescan, rename, resize and remove a LUN', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  await page.goto('/san');
  await fault('lun-add', 2, 2, 64);
  await press(button(page, 'Rescan'));
  await expect.poll(() => rowWith(page, wwid(2)).getByText('4 of 4').count()).toBe(3);
  await choose(button(page, 'Actions for …b00002'), 'Rename');
  await type(field(dialog, 'Name'), 'spare\n');
  await gone(dialog);

  await fault('lun-resize', 2, 128);
  await choose(button(page, 'Actions for spare'), 'Resize');
  await see(region(page, 'Task').getByRole('status'), /^OK$/);
  await see(rowWith(page, 'n3'), '128 MiB');
  expect(await on(3, 'blockdev --getsize64 /dev/mapper/spare')).toBe(String(128 << 20));

  await choose(button(page, 'Actions for spare'), 'Remove');
  await press(button(dialog, 'Remove spare'));
  await see(page, 'The nodes have released it');
  await checkAccessibility(page);
  await fault('lun-remove', 2);
  await press(button(page, 'Verify that it is gone'));
  await see(page, 'No node sees this LUN');
  expect(await on(2, 'multipathd show paths format %w')).not.toContain(wwid(2));
});

test('lose the file server, then storaged', async ({ page }) => {
  await page.goto('/storage');
  await see(rowWith(page, 'filer'), 'all 3');
  await fault('nfs-stop', 2);
  await see(problems(page), /filer.* does not answer/);
  await see(rowWith(page, 'ibm'), 'all 3');
  await fault('nfs-resume', 2);
  await see(rowWith(page, 'filer'), 'all 3');

  await on(1, 'kill $(cat /run/storaged.pid)');
  await see(page, 'No connection to n1');
  await see(rowWith(page, 'ibm'), 'Active');
  await on(2, 'pvesm remove shelf');
  await control('restart', 1);
  await gone(page.getByText('No connection to n1'));
  await gone(rowWith(page, 'shelf'));
});

test('a setup that fails half-way is continued, or taken back', async ({ page }) => {
  await fault('lun-add', 3, 3, 64);
  await control('restart', 1, 'lun.setup.storage=error:5');
  await on(1, 'pvesm lun scan');
  await page.goto(`/san/${wwid(3)}`);
  await press(button(page, 'Use this LUN'));
  await press(button(page, 'Next'));
  await type(field(page, 'Name'), 'half\n');
  // The check has passed already, so a double click could add the storage unread.
  await see(page, 'without a lock manager');
  await button(page, 'Next').dblclick({ delay: 100 });
  await checkAccessibility(page);
  await press(button(page, 'Add half'));
  await see(page, 'Made so far: volume group half');
  await checkAccessibility(page);

  const firstTry = page.url();
  await press(button(page, 'Continue'));
  await page.waitForURL((url) => url.href !== firstTry);
  await page.reload();
  await see(region(page, 'Task').getByRole('status'), 'Input/output error');
  await press(button(page, 'Take back'));
  await see(region(page, 'Task').getByRole('status'), /^OK$/);
  expect(await on(2, 'vgs --noheadings -o vg_name')).toBe('ibm');
});

test('an auditor is refused, and told why', async ({ visitor: page }) => {
  await logIn(page, 'auditor@pve');
  await press(link(page, /^SAN/));
  const rescan = page.getByRole('button', { name: 'Rescan', disabled: true });
  await reach(rescan);
  await see(page.getByRole('tooltip'), 'Needs Sys.Modify on /');
  expect(await control('status_of', 'auditor@pve', 'POST', '/cluster/luns')).toBe(403);
});
