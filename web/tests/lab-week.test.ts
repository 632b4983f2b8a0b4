// The part of the administrator's week (week.test.ts) that needs a SAN. See tests/lab/scenarios/lab_week.py.
import { act, add, close, dialog, open, send, submit } from './forms';
import { checkThemes, control, expect, test } from './harness';
import { choose, press, type } from './keyboard';
import { button, field, gone, link, problems, reach, row, rowWith, see } from './locate';

const on = (node: number, script: string) => control<string>('on', node, script);
const group = (column: string) => on(2, `vgs --noheadings -o ${column} ibm`);

test('add a LUN and an export', async ({ page }) => {
  await page.goto('/san');
  await choose(button(page, 'Actions for …b00001'), 'Use this LUN');
  await press(button(page, 'Next'));
  await type(field(page, 'Name'), 'ibm\n');
  await field(page, 'ID').waitFor();
  await press(button(page, 'Next'));
  await press(button(page, 'Add ibm'));
  await see(row(page, 'ibm'), 'all 2');

  await choose(button(page, 'Add'), /^NFS/);
  await type(field(page, 'Server'), '10.77.1.253');
  await press(page.getByRole('radio').first(), 'Space');
  await reach(page.getByRole('radio', { name: '/vm2' }), 'ArrowDown');
  await type(field(page, 'ID'), 'filer');
  await see(page, 'n2 can use it');
  await press(button(page, 'Add storage'));
  await see(row(page, 'filer'), 'all 2');
  await control('make_disk');
});

test('grow, shrink and convert the volume group', async ({ page }) => {
  await page.goto('/storage');
  await open(page, 'ibm', 'Grow or shrink');
  await page.getByRole('heading', { name: 'Volume groups' }).waitFor();
  const conf = '/etc/pve/nodes/n2/qemu-server/140.conf';
  await on(2, `mkdir -p $(dirname ${conf}) && echo scsi0: /dev/mapper/*b00002 > ${conf}`);
  await open(page, 'ibm', 'Grow');
  await send(page, { LUN: 'b00002' });
  await see(dialog(page).getByRole('alert'), 'is scsi0 of guest 140');
  await close(page);
  await on(2, `rm ${conf}`);
  await act(page, 'ibm', 'Grow', { LUN: 'b00002' });
  expect(await group('pv_count')).toBe('2');
  await link(page, '…b00002').waitFor();
  await checkThemes(page, 'volume-groups');

  await open(page, 'ibm', 'Shrink');
  await send(page, { LUN: 'b00001' });
  await dialog(page).locator('[role=alert], [aria-invalid=true]').waitFor();
  await checkThemes(page, 'shrink-refused');
  await close(page);
  await act(page, 'ibm', 'Shrink', { LUN: 'b00002' });
  expect(await group('pv_count')).toBe('1');
  await gone(link(page, '…b00002'));

  await open(page, 'ibm', 'Change the lock manager');
  await see(dialog(page), 'Active volumes on n2: 0');
  await checkThemes(page, 'convert');
  await submit(page, { 'Lock manager': 'No locks' });
  await see(rowWith(page, 'ibm'), 'No locks');
  await act(page, 'ibm', 'Change the lock manager', { 'Lock manager': 'DLM' });
  await see(rowWith(page, 'ibm'), 'DLM');
  expect(await group('lock_type')).toBe('dlm');
  await act(page, 'ibm', 'Start locks');
});

test('take and remove a snapshot of a running guest', async ({ page }) => {
  await control('start_guest');
  await page.goto('/guests');
  await act(page, 'shop', 'Take snapshot', { Name: 'monday' });
  expect(await control('open_layers')).toEqual(['snap_vm-200-disk-0_monday.qcow2', 'vm-200-disk-0.qcow2']);
  await press(button(page, 'Details of shop'));
  expect(await button(page, 'Roll back: monday').isDisabled()).toBe(true);
  await checkThemes(page, 'live-snapshot');
  await press(button(page, 'Remove: monday'));
  await submit(page);
  await gone(button(page, 'Remove: monday'));
  expect(await control('open_layers')).toEqual(['vm-200-disk-0.qcow2']);
  await control('remove_guest');
});

test('lose paths, and acknowledge the alarm', async ({ page }) => {
  await page.goto('/storage');
  await control('fault', 'path-down', 2, 2);
  const problem = problems(page)
    .getByRole('listitem')
    .filter({ hasText: /n2 has lost paths/ });
  await press(button(problem, /^Acknowledge/).first());
  await see(problem, /Acknowledged/);
  await control('fault', 'path-up', 2, 2);
  await gone(problem.first());
});

test('drain the LUN, and remove its group', async ({ page }) => {
  await page.goto('/storage/ibm/drain');
  await press(page.getByRole('checkbox', { name: /^filer/ }), 'Space');
  await add(page, 'Drain ibm');
  await see(page, 'ibm is disabled');
  await on(2, "qemu-io -r -c 'read -P 7 0 1M' /mnt/pve/filer/images/100/*");
  await press(link(page, /^Storage/));
  await act(page, 'ibm', 'Remove');
  await page.goto('/san/groups');
  await act(page, 'ibm', 'Remove', { 'Type ibm to confirm': 'ibm' });
  await see(page, 'No LUN has a volume group');
});
