// Daily work with a libvirt guest; each test builds on those before. The scene is in tests/web/test_guests.py.
import { act, add, dialog, fill, open, submit } from './forms';
import { control, expect, logIn, test } from './harness';
import { press, type } from './keyboard';
import { button, gone, link, rowWith, see } from './locate';

test('a guest migrates with its local disk', async ({ page }) => {
  await page.goto('/guests');
  await open(page, 'web', 'Migrate');
  await see(dialog(page), 'Its local disks are copied');
  await fill(page, { n2: true });
  await submit(page);
  await link(rowWith(page, 'web'), 'n2').waitFor();
});

test('root moves its disks, and imports an image', async ({ visitor: page }) => {
  await logIn(page, 'root@pam');
  await page.goto('/guests');
  await act(page, 'web', 'Move all disks', { Storage: 'pool' });
  expect(await control('virsh', 'domblklist', 'web')).toContain('/pool/');
  await add(page, 'Import a disk', {
    Node: 'n1',
    Path: await control<string>('make_image'),
    Storage: 'pool',
  });
  expect(await control('pvesm', 'list', 'pool')).toContain('vm-101-disk-0.qcow2');
});

test('its disk grows while it runs', async ({ page }) => {
  await control('show_process');
  await page.goto('/storage/pool');
  await see(rowWith(page, 'vm-100-disk-0.qcow2'), /vda/);
  await open(page, 'vm-100-disk-0.qcow2', 'Resize');
  await type(dialog(page).getByRole('textbox'), '1\n');
  await gone(dialog(page));
  expect(await control('virsh', 'domblkinfo', 'web', 'vda')).toContain(String(1040 << 20));
});

test('it gets a snapshot, is rolled back and starts again', async ({ page }) => {
  await page.goto('/guests');
  await act(page, 'web', 'Take snapshot', { Name: 'monday' });
  await act(page, 'web', 'Switch off');
  await see(rowWith(page, 'web'), 'Stopped');
  await press(button(page, 'Details of web'));
  await press(button(page, /^Roll back/));
  await submit(page);
  await act(page, 'web', 'Start');
  expect(await control('virsh', 'domstate', 'web')).toContain('running');
});

test('it is cloned once it has stopped', async ({ visitor: page }) => {
  await logIn(page, 'root@pam');
  await page.goto('/guests');
  await act(page, 'web', 'Switch off');
  await see(rowWith(page, 'web'), 'Stopped');
  await act(page, 'web', 'Clone', { Name: 'shop' });
  await see(rowWith(page, 'shop'), 'Stopped');
});
