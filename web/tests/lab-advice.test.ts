// See tests/lab/scenarios/lab_web_advice.py.
import { dialog, send, submit, takeResult } from './forms';
import { checkLooks, control, expect, test } from './harness';
import { press } from './keyboard';
import { button, gone, problems, see } from './locate';

const on = (node: number, command: string) => control<string>('on', node, command);

test('the advice to start the locks is a button', async ({ page }) => {
  const start = button(problems(page), 'Start locks…');
  await on(2, 'sed -i /lvmlockctl_kill_command/d /etc/lvm/lvm.conf /etc/lvm/lvmlocal.conf');
  await page.goto('/storage');
  await see(problems(page), /^ibm: .*lvmlockctl_kill_command is not set/);
  await start.click();
  await see(dialog(page), 'the locks of ibm');
  await submit(page);
  expect(await on(2, 'lvmconfig global/lvmlockctl_kill_command')).toContain('storaged-cut-off');
  await gone(start);
});

test('the advice to limit LVM is a button, which tells its result for each node', async ({ page }) => {
  await control('make_namesake');
  await page.goto('/storage');
  const guard = button(problems(page), 'Limit LVM to its own disks…');
  await press(guard);
  await see(dialog(page), /LUN 36\d+ab00002 belongs to a guest/);
  await send(page);
  await see(dialog(page), 'n2: LVM is limited');
  await checkLooks(page, 'lvm-guard');
  expect(await takeResult(page)).toMatch(/n1: nothing was changed\s+Its LVM was configured by hand/);
  expect(await guard.count()).toBe(1);
  const listed = await on(2, 'cat /etc/lvm/devices/system.devices');
  expect([listed.includes('ab00001'), listed.includes('ab00002')]).toEqual([true, false]);
});
