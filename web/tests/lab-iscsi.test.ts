// One story on three nodes that begin without sessions, by keyboard. See tests/lab/scenarios/lab_web_iscsi.py.
import { submit } from './forms';
import { checkThemes, checkView, control, expect, test } from './harness';
import { choose, press, type } from './keyboard';
import { button, field, gone, link, problems, region, row, see } from './locate';

const DISK = 'vm-100-disk-0.qcow2';
const GUESTS = '/etc/pve/nodes/n1/qemu-server';
const on = (node: number, script: string) => control<string>('on', node, script);

test('from a portal to a shared storage with thin disks', async ({ page }) => {
  const [first = '', , second = ''] = await control<string[]>('portals');
  await page.goto('/storage');
  await choose(button(page, 'Add'), /^iSCSI/);
  await type(field(page, 'Portal'), first);
  await press(page.getByRole('radio'), 'Space');
  await type(field(page, 'More portals'), second);
  await see(page, 'n3 can use it');
  await checkThemes(page, 'iscsi');
  await press(button(page, 'Log in and continue'));
  await expect.poll(() => page.getByRole('table').getByText('3 of 3').count()).toBe(2);
  await press(page.getByRole('radio', { name: 'b00001' }), 'Space');
  await press(button(page, 'Next'));
  await type(field(page, 'Name'), 'ibm\n');
  await press(page.getByRole('checkbox', { name: 'Thin disks' }), 'Space');
  await checkThemes(page, 'wizard-thin');
  await press(button(page, 'Next'));
  await press(button(page, 'Add ibm'));
  await see(row(page, 'ibm'), 'all 3');
  const config = await on(3, 'cat /etc/pve/storage.cfg');
  expect(config).toMatch(/thin 1/);
  const [, target, wwid] = /base (\S+):0\.0\.\d+\.scsi-(\w+b00001)/.exec(config) ?? [];
  expect(await on(1, `! pvesm remove ${target} 2>&1`)).toContain('ibm');
  expect(await on(1, `! pvesm vg reduce ${wwid} --vgname ibm 2>&1`)).toContain(
    "is the base of storage 'ibm'",
  );
});

test('Add, LVM leads to an empty LUN, and asks about snapshots', async ({ page }) => {
  await page.goto('/storage');
  await choose(button(page, 'Add'), /^LVM /);
  await link(page, /^Use LUN/).waitFor();
  await checkThemes(page, 'add-lvm');
  await press(link(page, 'Use LUN …b00002'));
  await press(button(page, 'Next'));
  await type(field(page, 'Name'), 'small\n');
  await press(page.getByRole('checkbox', { name: 'Allow snapshots' }), 'Space');
  await press(button(page, 'Next'));
  await press(button(page, 'Add small'));
  await press(link(page, 'small'));
  await press(button(page, 'Create volume'));
  await type(field(page, 'Guest ID'), '200');
  await type(field(page, 'Size (GiB)'), '0.01\n');
  await row(page, 'vm-200-disk-0.qcow2').waitFor();
});

test('a thin disk has a tree of snapshots', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  const menu = button(page, `Actions for ${DISK}`);
  await on(
    1,
    `pvesm alloc ibm 100 ${DISK} 40G && for name in monday tuesday; do pvesm snapshot add ibm:${DISK} $name; done`,
  );
  await page.goto(`/storage/ibm/volumes/${DISK}`);
  await press(button(page, 'Roll back: monday'));
  await press(button(dialog, 'Roll back to monday'));
  await gone(dialog);
  await choose(menu, 'Take snapshot');
  await type(field(dialog, 'Name'), 'retry\n');
  const levels = () =>
    page
      .locator('.tree li')
      .evaluateAll((items) => items.map((item) => `${item.ariaLevel} ${item.firstChild?.textContent}`));
  await expect.poll(levels).toEqual(['1 monday', '2 tuesday', '2 retry', '3 now']);
  await see(page, /2\d GiB more than it has/);
  await page.setViewportSize({ width: 1280, height: 1000 });
  await checkView(page, 'thin');
});

test('a thin disk returns its space', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  await page.goto('/storage/ibm');

  const allocated = async () =>
    Number(await on(1, `lvs --noheadings --nosuffix --units m -o lv_size ibm/${DISK}`));
  const before = await allocated();
  await on(1, 'pvesm set ibm --thin-step 16');
  await choose(button(page, `Actions for ${DISK}`), 'Reclaim space');
  await press(button(dialog, 'Reclaim space'));
  await gone(dialog);
  expect(await allocated()).toBeLessThan(before);
});

test('a thin disk gets its full size', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  const disk = 'vm-299-disk-0.qcow2';
  await on(1, `pvesm alloc ibm 299 ${disk} 128M`);
  await page.goto('/storage/ibm');

  await choose(button(page, `Actions for ${disk}`), 'Inflate');
  await see(dialog, /That takes 100(\.0)? MiB more/);
  await press(button(dialog, 'Inflate'));
  await gone(dialog);
  expect(await on(1, `lvs -o lv_tags ibm/${disk}`)).not.toContain('storaged-thin');
  await on(1, `pvesm free ibm:${disk}`);
});

test('a guest has snapshots of all its disks', async ({ page }) => {
  const disks = ['vm-300-disk-0.qcow2', 'vm-300-disk-1.qcow2'];
  for (const [slot, disk] of disks.entries())
    await on(
      1,
      `pvesm alloc ibm 300 ${disk} 1G && mkdir -p ${GUESTS} && echo 'scsi${slot}: ibm:${disk}' >> ${GUESTS}/300.conf`,
    );
  await on(1, `pvesm snapshot add ibm:${disks[0]} single`);
  await page.goto('/guests');
  await press(button(page, /^Details of .*300/));
  await see(page, 'Only some disks have this snapshot');
  expect(await button(page, 'Roll back: single').isDisabled()).toBe(true);
  await choose(button(page, /^Actions for .*300/), 'Take snapshot');
  await submit(page, { Name: 'both' });
  expect(await on(1, `pvesm snapshot list ibm:${disks[1]}`)).toContain('both');
  await press(button(page, 'Roll back: both'));
  await submit(page);
  await checkThemes(page, 'guest-snapshots');
  await press(button(page, 'Remove: both'));
  await submit(page);
  await gone(button(page, 'Remove: both'));
  expect(await on(1, `pvesm snapshot list ibm:${disks[1]}`)).not.toContain('both');
});

test('a storage shows the lost paths of its LUN', async ({ page }) => {
  await page.goto('/storage/ibm/nodes');
  await control('fault', 'path-down', 2, 2);
  await see(problems(page), /n2 has 1 of 2 paths/);
  await see(page, 'n2: 1 of 2 paths');
  await checkThemes(page, 'lost-paths');
  await control('fault', 'path-up', 2, 2);
  await gone(problems(page));
});

test('a dead node is fenced, and its volume taken over', async ({ page }) => {
  await on(3, `pvesm activate ibm:${DISK}`);
  await page.goto('/storage');
  await control('fault', 'power-cut', 3);
  await press(link(problems(page), 'Open n3').first());
  await press(button(page, 'Fence…'));
  await press(button(page, 'Fence n3'));
  await see(page, 'n3 is offline and fenced');
  await see(region(page, 'Fencing'), 'ibm refuses n3');
  await press(button(page, `Take over: ${DISK}`));
  await press(button(page, 'Take over'));
  await gone(page.getByRole('dialog'));
  await gone(row(page, DISK));
  expect(await on(2, `pvesm holders ibm:${DISK}`)).toContain('n1');
});
