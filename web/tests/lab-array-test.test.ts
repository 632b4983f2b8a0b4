// Tests the array from the LUN wizard and from a LUN's page. See tests/lab/scenarios/lab_web_array_test.py.
import { checkLooks, checkThemes, control, expect, test } from './harness';
import { press, type } from './keyboard';
import { button, field, gone, link, region, row, rowWith, see } from './locate';

const WWID = '36000000000000000000000000ab00001';
const CONFIRMATION = /^Type/;

test('the wizard offers the test before it creates the group', async ({ page }) => {
  const panel = region(page, 'Array test');
  const dialog = page.getByRole('dialog');
  await page.goto(`/storage/add/lun?wwid=${WWID}`);
  await press(button(page, 'Next'));
  await type(field(page, 'Name'), 'ibm\n');
  await press(button(page, 'Next'));
  await see(panel, 'Not tested');
  await press(button(panel, 'Test the array…'));
  await type(field(dialog, CONFIRMATION), 'b00001');
  await checkThemes(page, 'array-test-dialog');
  await press(button(dialog, 'Test the array'));
  await gone(dialog);
  await see(panel, 'This array fences, with weaknesses');
  await see(rowWith(panel, "A fenced node can't discard or zero"), 'failed');
  expect(await control<string>('on', 1, 'vgs --noheadings')).toBe('');
  await checkThemes(page, 'array-test-wizard');
  await press(button(page, 'Add ibm'));
  await row(page, 'ibm').waitFor();
});

test("a LUN's page shows its array's verdict, and continues a held test", async ({ page }) => {
  const panel = region(page, 'Array test');
  const dialog = page.getByRole('dialog');
  await page.goto(`/san/${WWID}`);
  await see(rowWith(panel, "A fenced node can't write"), '2 nodes in turn');
  expect(await button(panel, 'Test the array…').count()).toBe(0);
  await press(button(panel, 'Remove the result'));
  await press(button(dialog, 'Remove the result'));
  await see(panel, 'Not tested');

  await page.goto(`/san/${WWID.replace(/1$/, '2')}`);
  await press(button(panel, 'Test the array…'));
  await press(dialog.getByRole('checkbox'), 'Space');
  await type(field(dialog, CONFIRMATION), 'b00002\n');
  await see(panel, 'n2 is fenced on this LUN');
  await page.goto('/storage/add/lun');
  await see(rowWith(page, 'b00002'), 'In use by an array test');
  expect(await page.getByRole('radio', { disabled: false }).count()).toBe(0);
  await checkLooks(page, 'tested-lun');
  await page.goBack();
  await press(button(panel, 'Continue the test'));
  await see(rowWith(panel, 'The fence has survived the hold'), 'passed');
  await page.setViewportSize({ width: 1280, height: 1500 });
  await checkThemes(page, 'array-test-lun');
});

test('a LUN that another node has taken out of a group is free', async ({ page }) => {
  const second = WWID.replace(/1$/, '2');
  await page.goto('/san');
  await see(rowWith(page, 'b00002'), 'Empty');
  await control('on', 2, `pvesm vg extend ${second} --vgname ibm`);
  await link(rowWith(page, 'b00002'), 'ibm').waitFor();
  await control('on', 2, `pvesm vg reduce ${second} --vgname ibm`);
  await see(rowWith(page, 'b00002'), 'Empty');
  const listed = JSON.parse(
    await control<string>('on', 1, `pvesm lun show ${second} --output-format json`),
  ) as unknown;
  expect(listed).toMatchObject({ nodes: { n1: { content: 'none' }, n2: { content: 'none' } } });
});
