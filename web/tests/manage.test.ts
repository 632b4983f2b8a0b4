// See tests/web/test_manage.py.
import { control } from './control';
import { close, dialog, open, submit } from './forms';
import { checkThemes, expect, test } from './harness';
import { see } from './locate';

const state = () => control('api', 'GET', '/storage/fast/managed');

test('a storage is managed after its dry run was shown, and is given back', async ({ page }) => {
  await page.goto('/storage');
  await open(page, 'fast', 'Management');
  await see(dialog(page), /install the package storaged-pve/);
  expect(await dialog(page).locator('[type=submit]').getAttribute('aria-disabled')).toBe('true');
  await close(page);

  await control('install_plugin');
  await open(page, 'fast', 'Management');
  await see(dialog(page), "Proxmox VE asks storaged before it uses a volume of storage 'fast'");
  await checkThemes(page, 'manage');
  expect(await state()).toEqual({ managed: 0 });
  await submit(page);
  expect(await state()).toEqual({ managed: 1 });

  await open(page, 'fast', 'Management');
  await see(dialog(page), 'lose their leases');
  await submit(page);
  expect(await state()).toEqual({ managed: 0 });
});
