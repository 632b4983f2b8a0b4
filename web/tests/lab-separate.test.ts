// Each test builds on the one before. See tests/lab/scenarios/lab_web_separate.py.
import { checkLooks, control, expect, logIn, test } from './harness';
import { press } from './keyboard';
import { button, confirm, gone, link, problems, row, see } from './locate';

test('a node that was detached on purpose is no outage', async ({ page }) => {
  const entries = problems(page).getByRole('listitem');
  await page.goto('/san');
  await expect.poll(() => page.getByRole('gridcell', { name: '4 of 4 paths' }).count()).toBe(3);
  await control('detach');
  await page.getByRole('gridcell', { name: 'n3: detached' }).waitFor();
  await gone(problems(page));
  await checkLooks(page, 'detached-san');

  await page.goto('/nodes/n3');
  await see(page, 'The separation of n3 is not finished');
  await see(row(page, 'solo'), 'Active');
  await checkLooks(page, 'detached-node');
  expect(await button(page, /^(Take over|Unfence)/).count()).toBe(0);

  await page.goto('/storage');
  await see(row(page, 'ibm'), 'Active');
  await page.waitForResponse('**/cluster/doctor');
  await checkLooks(page, 'detached-storages');
  expect(await entries.filter({ hasText: /n3|ibm/ }).allInnerTexts()).toEqual([
    expect.stringContaining('The separation of n3 is not finished'),
  ]);
});

test('LUNs that stay reserved are a last step, with a button', async ({ visitor: page }) => {
  const entry = problems(page).getByRole('listitem').filter({ hasText: 'separation of n3 is not finished' });
  await control('isolate');
  await logIn(page);
  await page.goto('/cluster');
  await link(entry, 'Show').click();
  await see(page.locator('[aria-current=step]'), 'The LUNs of ibm are still reserved against n3');
  await checkLooks(page, 'release');
  expect(await control('is_reserved')).toBe(true);
  await press(button(page, 'Release the LUNs…'));
  await confirm(page, { 'Type n3 to confirm': 'n3' });
  await gone(button(page, 'Release the LUNs…'));
  expect(await control('is_reserved')).toBe(false);
});
