// See tests/web/test_recover.py.
import { dialog, send } from './forms';
import { checkThemes, expect, test } from './harness';
import { press } from './keyboard';
import { button, gone, see } from './locate';

test('a refused recovery says what to do in the dialog', async ({ page }) => {
  await page.goto('/guests');
  await press(button(page, /^Start on another node/));
  await send(page, { 'Target node': 'n2' });
  await see(dialog(page), "n1 may still write to the guest's disks");
  expect(await dialog(page).innerText()).not.toMatch(/`|pvesm|--force/);
  await checkThemes(page, 'recover');
  await send(page, { 'n1 is powered off': true });
  await gone(dialog(page));
});
