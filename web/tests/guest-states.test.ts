// Each test builds on those before. The scene is in tests/web/test_guest_states.py.
import { checkLooks, control, expect, test } from './harness';
import { link, region, row, rowWith, see } from './locate';

test('a migrating guest is one row', async ({ page }) => {
  await page.goto('/guests');
  await see(row(page, 'web'), 'Running');
  await page.evaluate(() =>
    new MutationObserver(() => {
      if (document.querySelectorAll('tbody a[href^="/guests/web"]').length !== 1)
        document.body.dataset.wasWrong = '1';
    }).observe(document.body, { childList: true, subtree: true }),
  );
  const listed = control<string[]>('migrate');
  await see(row(page, 'web').filter({ hasText: 'Migrating' }), 'to n2');
  await checkLooks(page, 'migrating');
  expect(await listed).toEqual(['web libvirt migrating']);
  await link(row(page, 'web').filter({ hasText: 'Running' }), 'n2').waitFor();
  expect(await page.evaluate(() => document.body.dataset.wasWrong)).toBeUndefined();
});

test("the pages follow another user's changes of HA", async ({ page }) => {
  await page.goto('/guests');
  await see(row(page, 'web'), 'Running');
  await control('api_on_n2', 'POST', '/cluster/ha/resources', { sid: 'vm:web', 'accept-softdog': 1 });
  await link(row(page, 'web'), /HA/).waitFor();

  await page.goto('/ha');
  await see(region(page, 'Rules'), 'None. A rule ties');
  const rule = { rule: 'near', type: 'node-affinity', resources: 'vm:web', nodes: 'n2,n3' };
  await control('api_on_n2', 'POST', '/cluster/ha/rules', rule);
  await rowWith(page, 'near').waitFor();
});

test('the page of an HA guest follows it through the loss of its node', async ({ page }) => {
  await page.goto('/guests/web?node=n2');
  await see(region(page, 'Failover'), /If n2 fails, the guest restarts/);
  await page.evaluate(() =>
    new MutationObserver(() => {
      if (document.body.innerText.includes('was not found')) document.body.dataset.wasMissing = '1';
    }).observe(document.body, { childList: true, subtree: true }),
  );
  await control('cut_power_of_n2');
  await see(page, 'Its node is lost; HA restarts it');
  await checkLooks(page, 'guest-restarts');
  await see(region(page, 'Failover'), /If n3 fails, the guest does not restart/);
  await see(page, 'Running');
  expect(await page.getByText('Any one node may fail').count()).toBe(0);
  expect(await page.evaluate(() => document.body.dataset.wasMissing)).toBeUndefined();

  for (const [address, section] of [
    ['/guests', page],
    ['/backup', region(page, 'Guests')],
  ] as const) {
    await page.goto(address);
    await see(rowWith(section, 'web'), 'n3');
    expect(await rowWith(section, 'web').count()).toBe(1);
  }
});
