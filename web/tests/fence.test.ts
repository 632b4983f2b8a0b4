// See tests/web/test_fence.py.
import { close, dialog, send } from './forms';
import { checkLooks, control, expect, test } from './harness';
import { press } from './keyboard';
import { button, problems, see } from './locate';

test('a fence that a storage cannot make is one task, which names that storage', async ({ page }) => {
  await page.goto('/nodes/n3');
  await press(button(page, 'Fence…'));
  await send(page);
  await see(dialog(page).getByRole('alert'), 'not fenced from 1 of 1 shared storages (sx)');
  await checkLooks(page, 'fence-refused');
  await close(page);

  await page.goto('/storage');
  await button(problems(page), 'Fence n3…').waitFor();
  // The button replaces the command that fences. The only command left is in the storage's own reason.
  const text = await problems(page).innerText();
  expect(text.match(/pvesm \w+ \w+|`/g)).toEqual(['pvesm fencing prepare']);
  await checkLooks(page, 'advice-button');

  await page.goto('/nodes/n3');
  await control('add_hook');
  await see(page, 'sx refuses n3');
  const tasks = await control<{ type: string }[]>('api', 'GET', '/cluster/tasks');
  expect(tasks.filter(({ type }) => type === 'fence')).toHaveLength(1);
});
