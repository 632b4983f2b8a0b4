// Restores a disk from an array's snapshot, by keyboard. See tests/lab/scenarios/lab_lun_copy.py.
import { checkThemes, control, expect, test } from './harness';
import { choose, press, type } from './keyboard';
import { button, field, gone, region, rowWith, see } from './locate';

test('a deleted disk is restored for another guest', async ({ page }) => {
  const panel = region(page, 'Volumes in this copy');
  const dialog = page.getByRole('dialog');
  const disk = 'vm-500-disk-0.qcow2';
  await page.goto(`/san/${await control<string>('copy')}`);
  await see(rowWith(panel, disk), 'deleted');
  await see(rowWith(panel, disk), 'monday');
  await checkThemes(page, 'lun-copy');
  await choose(button(panel, `Actions for ${disk}`), 'Restore…');
  await type(field(dialog, 'For guest'), '501');
  await checkThemes(page, 'lun-copy-restore');
  await press(button(dialog, `Restore ${disk}`));
  await gone(dialog);
  await expect.poll(() => control<number[]>('restored'), { timeout: 120_000 }).toEqual([0, 1, 2]);
});
