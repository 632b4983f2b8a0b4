// Each test builds on those before. The scene is in tests/web/test_fenced_node.py.
import { checkLooks, control, expect, test } from './harness';
import { gone, problems, row, see } from './locate';

test('a node whose storaged hangs does not answer', async ({ page }) => {
  await page.goto('/nodes/n3');
  await see(page, 'Online');
  await control('hang_n3', true);
  try {
    await see(page.getByRole('main').locator('.state').first(), 'storaged does not answer');
    expect(await control('pvesm', 'node', 'check')).toMatch(/n3 +silent/);
    await checkLooks(page, 'silent-node');
  } finally {
    await control('hang_n3', false);
  }
  await see(page, 'Online');
});

test("a fenced node's storage is shown as fenced", async ({ page }) => {
  await page.goto('/nodes/n3');
  await see(page, 'Online');
  await control('fence_and_reboot');
  await see(row(page, 'sx'), 'Fenced');
  await see(page, 'sx refuses n3');
  await see(page, /has rebooted and rejoined/);
  expect(await page.getByText(/and has rebooted|Repair and start|has no export|pvesm unfence/).count()).toBe(
    0,
  );
  expect(await control('pvesm', 'node', 'check')).toMatch(/n3 +fenced/);
  await checkLooks(page, 'fenced-node');
});

test('the problem and its alarm end with the fence', async ({ page }) => {
  const entries = problems(page)
    .getByRole('listitem')
    .filter({ hasText: /fenced/i });
  await page.goto('/storage');
  await entries.getByRole('button', { name: /^Acknowledge/ }).waitFor();
  expect(await entries.count()).toBe(1);
  await control('pvesm', 'unfence', 'n3');
  await gone(entries.first());
  expect(await control('api', 'GET', '/cluster/alarms')).not.toContainEqual(
    expect.objectContaining({ member: 'n3' }),
  );
});
