// See tests/web/test_lun_name.py.
import { dialog, open, send, submit } from './forms';
import { checkLooks, control, expect, test } from './harness';
import { see } from './locate';

test('a LUN keeps its name if LVM would lose it under the new one', async ({ page }) => {
  await control('set_filter', 'lvm.conf', '^/dev/mapper/3.*');
  await page.goto('/san');
  await open(page, '…b00001', 'Rename');
  await send(page, { Name: 'data' });
  await see(dialog(page).getByRole('alert'), 'global_filter in /etc/lvm/lvm.conf rejects /dev/mapper/data');
  await checkLooks(page, 'rename-refused');
  expect(await control('read_aliases')).not.toContain('data');

  await control('set_filter', 'lvmlocal.conf', '^/dev/mapper/');
  await submit(page, { Name: 'data1' });
  expect(await control('read_aliases')).toContain('alias data1');
});
