import { join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
import { afterAll, test as base, beforeAll, expect } from 'vitest';
import { setting } from './control';

export { control } from './control';
export { checkAccessibility, checkLooks, checkThemes, checkView } from './view';
export { expect };

let browser: Browser;

beforeAll(async () => {
  browser = await chromium.launch({
    executablePath: setting('CHROMIUM'),
    // Each test cluster has its own authority. Text is drawn without the machine's font settings.
    args: [
      '--ignore-certificate-errors',
      '--no-proxy-server',
      '--disable-gpu',
      '--disable-quic',
      '--disable-lcd-text',
      '--font-render-hinting=none',
    ],
  });
});

afterAll(() => browser.close());

/** Collects what must never happen in any test. */
function watch(page: Page): string[] {
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(error.stack ?? error.message));
  page.on('console', (message) => {
    // Violations of the content security policy arrive here. Refused requests are part of the tests.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource'))
      problems.push(message.text());
  });
  page.on('request', (request) => {
    if (new URL(request.url()).origin !== new URL(setting('URL')).origin)
      problems.push(`request to ${request.url()}`);
  });
  return problems;
}

export async function submitLogin(page: Page, user = setting('USER'), password = setting('PASSWORD')) {
  await page.getByLabel('User', { exact: true }).fill(user);
  await page.getByLabel('Password').fill(password);
  await page.keyboard.press('Enter');
}

/** Logs in through the form, in place of whoever was logged in. */
export async function logIn(page: Page, user = setting('USER'), password = setting('PASSWORD')) {
  await page.goto('about:blank');
  await page.context().clearCookies();
  await page.goto('/login');
  await submitLogin(page, user, password);
  await page.getByRole('button', { name: user }).waitFor();
}

/** Both pages are blank at first. `page` has a ticket; `visitor` has none. */
export const test = base.extend<{ visitor: Page; page: Page }>({
  visitor: async ({ task }, provide) => {
    const context = await browser.newContext({
      baseURL: setting('URL'),
      viewport: { width: 1280, height: 800 },
      locale: 'en-GB',
      timezoneId: 'UTC',
      reducedMotion: 'reduce',
    });
    context.setDefaultTimeout(Number(process.env.STORAGED_WEB_DEADLINE ?? 90) * 1000);
    const page = await context.newPage();
    const problems = watch(page);
    await provide(page);
    if (task.result?.state === 'fail') {
      await page.screenshot({ path: join(setting('FAILURES'), `${task.name.replace(/\W+/g, '-')}.png`) });
    }
    await context.close();
    expect(problems).toEqual([]);
  },
  page: async ({ visitor }, provide) => {
    const form = { username: setting('USER'), password: setting('PASSWORD') };
    const answer = await visitor.request.post('/api2/json/access/ticket', {
      form,
      ignoreHTTPSErrors: true,
      failOnStatusCode: true,
    });
    const { data } = (await answer.json()) as { data: { ticket: string } };
    await visitor
      .context()
      .addCookies([
        { name: 'StoragedAuthCookie', value: encodeURIComponent(data.ticket), url: setting('URL') },
      ]);
    await provide(visitor);
  },
});
