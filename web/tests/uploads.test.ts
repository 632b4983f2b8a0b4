// The browser reaches the daemon over a link that the tests slow down. See tests/web/test_content.py.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import type { UnfinishedUpload } from '../src/api/types';
import { checkThemes, control, expect, test } from './harness';
import { press, type } from './keyboard';
import { button, field, gone, row, see } from './locate';

const MIB = 1 << 20;
const makeFile = (name: string, mebibytes: number) => control<string>('make_file', name, mebibytes);
const sha256 = (file: string) => createHash('sha256').update(readFileSync(file)).digest('hex');
const unfinished = (storage = 'fast') =>
  control<UnfinishedUpload[]>('api', 'GET', `/nodes/n1/storage/${storage}/uploads`);
const arrived = (mebibytes: number, storage?: string) =>
  expect.poll(async () => (await unfinished(storage))[0]?.offset ?? 0).toBeGreaterThan(mebibytes * MIB);
const pick = (page: Page, file: string) => page.getByLabel('File', { exact: true }).setInputFiles(file);
const submit = (page: Page) => press(page.getByRole('dialog').locator('[type=submit]'));

async function begin(page: Page, file: string, storage = 'fast') {
  await page.goto(`/storage/${storage}/iso`);
  await press(button(page, 'Upload'));
  await pick(page, file);
}

test('a file that does not fit is refused before its first byte', async ({ page }) => {
  await begin(page, await makeFile('large.iso', 14), 'tiny');
  await submit(page);
  await see(page, 'tiny is 4 MiB short');
  expect(await unfinished('tiny')).toEqual([]);
  await pick(page, await makeFile('驱动.iso', 1));
  await gone(page.getByText('MiB short'));
  await see(page, 'Use only A to Z');
  await checkThemes(page, 'upload');
  await type(field(page, 'Name'), 'drivers.iso');
  await type(field(page, 'Checksum'), `${'0'.repeat(32)}\n`);
  await see(page, 'checksum mismatch');
  expect(await control('pvesm', 'list', 'tiny')).not.toContain('drivers');
});

test('a failure is no longer shown once the file has arrived', async ({ page }) => {
  const file = await makeFile('twice.iso', 1);
  await begin(page, file);
  await type(field(page, 'Checksum'), `${'0'.repeat(32)}\n`);
  await see(page, 'checksum mismatch');
  await press(button(page, 'Upload'));
  await pick(page, file);
  await type(field(page, 'Checksum'), `${sha256(file)}\n`);
  await row(page, 'twice.iso').waitFor();
  await gone(page.getByRole('list', { name: 'Upload' }));
  await see(page.getByRole('contentinfo'), 'No task is running');
});

test('an upload resumes after the storage has filled up', async ({ page }) => {
  await begin(page, await makeFile('tight.iso', 9), 'tiny');
  await control('link', 8, 0);
  await submit(page);
  await arrived(0, 'tiny');
  await control('fill', 'tiny/filler', 2);
  await control('link', 1000, 0);
  await see(page, /Stopped at .*space/i);
  await control('unlink', 'tiny/filler');
  await press(button(page, 'Resume'));
  await row(page, 'tight.iso').waitFor();
});

test('an upload survives a reload and a killed daemon', async ({ page }) => {
  const file = await makeFile('os.iso', 100);
  await begin(page, file);
  await field(page, 'Checksum').fill(`${sha256(file)}  os.iso`);
  await control('link', 40, 0);
  await submit(page);
  await see(page, /MiB\/s, .* left/);
  await see(page.getByRole('contentinfo'), '1 running');
  await arrived(17);
  page.once('dialog', (question) => void question.accept());
  await page.reload();
  await see(page, 'os.iso is unfinished');
  await checkThemes(page, 'unfinished');
  await press(button(page, 'Resume…'));
  await pick(page, await makeFile('other.iso', 1));
  await submit(page);
  await see(page, 'not the file that was begun');
  await pick(page, file);
  const [rest] = await Promise.all([page.waitForRequest(/partial-rest/), submit(page)]);
  expect(rest.url()).toMatch(new RegExp(`checksum=${sha256(file)}.*offset=\\d{8}`));
  await arrived(40);
  await control('restart');
  await control('link', 1000, 0);
  await row(page, 'os.iso').waitFor();
  expect(await control('is_stored', file, 'os.iso')).toBe(true);
  // The try that died with the daemon is not red. Those on the other storage are.
  await expect.poll(() => page.locator('footer a[href*="imgupload%3Afast"]').count()).toBe(0);
});

test('a cancelled upload leaves nothing, and one that was left is removed', async ({ page }) => {
  await begin(page, await makeFile('unwanted.iso', 100));
  await control('link', 16, 0);
  await submit(page);
  await arrived(1);
  await press(button(page, 'Cancel'));
  await expect.poll(() => unfinished()).toEqual([]);
  await control('link', 1000, 0);
  await control(
    'api',
    'PUT',
    '/nodes/n1/storage/fast/partial?content=iso&filename=left.iso&key=k&offset=0&size=9',
  );
  await page.reload();
  await press(button(page, 'Remove…'));
  await submit(page);
  await expect.poll(() => unfinished()).toEqual([]);
});

test('the node fetches a URL', async ({ page }) => {
  const file = await makeFile('net.iso', 2);
  await page.goto('/storage/fast');
  await press(button(page, 'Upload'));
  await press(button(page, 'From a URL'));
  await field(page, 'Checksum').fill(sha256(file));
  await type(field(page, 'URL'), `${await control<string>('serve_files')}/net.iso?mirror=a/b\n`);
  await row(page, 'net.iso').waitFor();
  expect(await control('is_stored', file, 'net.iso')).toBe(true);
});

// speed.test.ts compares it with curl.
test('a file goes in one request, so that a long round trip costs nothing', async ({ page }) => {
  const file = await makeFile('far.iso', 70);
  const sent: string[] = [];
  await control('link', 1000, 40);
  await begin(page, file);
  page.on('request', (request) => request.method() !== 'GET' && sent.push(request.url()));
  await submit(page);
  await row(page, 'far.iso').waitFor();
  expect(sent).toHaveLength(1);
  expect(await control('is_stored', file, 'far.iso')).toBe(true);
});
