// The scene is in tests/web/test_guest_failover.py.
import { act, dialog, open, submit } from './forms';
import { checkThemes, control, expect, test } from './harness';
import { press } from './keyboard';
import { button, problems, region, see } from './locate';

test('the page says where the guest would restart, or why it would not', async ({ page }) => {
  const failover = region(page, 'Failover');
  await page.goto('/guests/web');
  await see(failover, 'It is not under HA');
  await control('pvesm', 'fencing', 'set', '--mode', 'manual');
  await open(page, 'web', 'Put under HA');
  await press(button(dialog(page), 'Turn on automatic fencing'));
  await submit(page);
  await expect
    .poll(() => control('api', 'GET', '/cluster/ha/plan'), { timeout: 60_000 })
    .toMatchObject({ problems: [] });
  await act(page, 'web', 'Put under HA');
  await see(failover, /If n1 fails, the guest restarts on n[23] in about \d+ s/);
  await checkThemes(page, 'guest-fails-over');

  const rule = { rule: 'licence', type: 'node-affinity', resources: 'vm:web', nodes: 'n1', strict: 1 };
  await control('api', 'POST', '/cluster/ha/rules', rule);
  await see(failover, 'If n1 fails, the guest does not restart');
  await see(failover, "'licence' restricts it");
  await checkThemes(page, 'guest-cannot-fail-over');

  await open(page, 'web', 'Migrate');
  await see(dialog(page), 'licence');
  expect(await page.getByRole('radio', { disabled: true }).count()).toBe(2);
});

test('the advice to arm HA is a button', async ({ page }) => {
  await control('pvesm', 'ha', 'crm-command', 'disarm-ha', 'freeze');
  await page.goto('/storage');
  await press(button(problems(page), /^Arm HA/));
  await submit(page);
  expect(await control('pvesm', 'ha', 'status')).not.toContain('disarmed');
});
