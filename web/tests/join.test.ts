// Two fresh machines become a cluster, by keyboard. The scene is in tests/web/test_join.py.
import { act, add, fill, open, send, takeSecret } from './forms';
import { checkLooks, checkThemes, control, expect, logIn, submitLogin, test } from './harness';
import { press } from './keyboard';
import { button, confirm, gone, problems, rowWith, see } from './locate';

test('create a cluster', async ({ page }) => {
  await page.goto('/cluster/members');
  await see(page, 'No cluster yet');
  await checkThemes(page, 'alone');
  await add(page, 'Create a cluster', { Name: 'depot' });
  await see(page, 'Members of depot');
});

test('join it with a token', async ({ page }) => {
  await page.goto('/cluster/members');
  await add(page, 'Add a node');
  await checkThemes(page, 'join-token');
  const token = await takeSecret(page);

  const second = await page.context().newPage();
  await second.goto('https://10.77.0.2:8006/cluster/members');
  await submitLogin(second);
  await press(button(second, 'Join a cluster'));
  await fill(second, { 'Join token': token, 'Type n2 to confirm': 'n2' });
  await checkThemes(second, 'join');
  await second.keyboard.press('Enter');
  await control('wait_joined');
  await second.reload();
  await submitLogin(second);
  await see(second, 'Members of depot');
  await see(rowWith(page, 'n2'), 'Online');
  await checkThemes(page, 'members');
});

test('add, prefer and remove a link', async ({ page }) => {
  await page.goto('/cluster/links');
  await add(page, 'Add link', { 'Address of n1': '10.78.0.1', 'Address of n2': '10.78.0.2' });
  await see(rowWith(page, 'Link 1'), /^Connected/);
  await act(page, 'Link 1', 'Edit', { Priority: '10' });
  expect(await control('conf_of_n2')).toMatch(/knet_link_priority: 10/);
  await checkThemes(page, 'links');
  await act(page, 'Link 1', 'Remove');
  expect(await control('conf_of_n2')).not.toContain('10.78.0.2');
});

test('change votes, and remove the node', async ({ page }) => {
  await page.goto('/cluster/members');
  await act(page, 'n1', 'Edit', { Votes: '2' });
  await see(page, 'Votes online: 3 of 3');
  await open(page, 'n2', 'Remove');
  await send(page, { 'Type n2 to confirm': 'n2' });
  await control('wait_removed');
  await logIn(page);
  await see(page, 'depot: 1 of 1 nodes');
});

test('a fenced node that is no longer in the cluster is unfenced with a button', async ({ page }) => {
  const unfence = button(problems(page), 'Unfence n2…');
  await control('pvesm', 'fence', 'n2');
  expect(await control('pvesm', 'fencing', 'list')).toMatch(/n2 +fenced/);
  await page.goto('/storage');
  await unfence.click();
  await see(page.getByRole('dialog'), 'only if it has been reinstalled or scrapped');
  await checkLooks(page, 'forced-unfence');
  await confirm(page, { 'Type n2 to confirm': 'n2' });
  await gone(unfence);
  expect(await control('pvesm', 'fencing', 'list')).not.toMatch(/n2 +fenced/);
});
