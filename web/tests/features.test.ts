// Times the steps that tests/bench/feature_page.py hands out, one after the other. It asserts no time.
import type { Page } from 'playwright-core';
import { dialog, fill } from './forms';
import { control, logIn, test } from './harness';
import { button } from './locate';
import { timeOf } from './measure';

interface Step {
  address: string;
  /** The name of the button that opens a form; without one, the step only loads the page. */
  opener: string;
  /** The item to choose, if that button opens a menu. */
  item: string;
  values: Record<string, string | boolean>;
  radio: string;
  file: string;
  /** A selector for what the page shows when it is loaded. */
  shown: string;
  /** A text that the page shows when the work is done, if the form closes earlier. */
  said: string;
}

const HOUR_MS = 3_600_000;

async function timeLoad(page: Page, { address, shown }: Step) {
  await page.goto('about:blank');
  const begun = Date.now();
  await page.goto(address, { waitUntil: 'commit' });
  return (await timeOf(page, shown)) - begun;
}

async function openForm(page: Page, { address, opener, item, values, radio, file }: Step) {
  await page.goto(address);
  await button(page, new RegExp(`^${opener}`))
    .first()
    .click();
  if (item) await page.getByRole('menuitem', { name: new RegExp(`^${item}`) }).click();
  if (radio)
    await dialog(page)
      .getByRole('radio', { name: new RegExp(`^${radio}`) })
      .check();
  if (file) await page.getByLabel('File', { exact: true }).setInputFiles(file);
  await fill(page, values);
}

/** From the click that sends the form until its work is done, by the page's own clock. */
async function timeForm(page: Page, step: Step) {
  await openForm(page, step);
  const sender = dialog(page).locator('[type=submit]:enabled:not([aria-disabled=true])');
  return sender.evaluate(async (element: HTMLButtonElement, said) => {
    const { form } = element;
    const begun = performance.now();
    element.click();
    while (form?.isConnected || (said && !document.body.textContent.includes(said))) {
      if (form?.querySelector('[role=alert], [aria-invalid=true]')) throw new Error(form.innerText);
      await new Promise(requestAnimationFrame);
    }
    return performance.now() - begun;
  }, step.said);
}

test('the steps of the benchmark', { timeout: HOUR_MS }, async ({ visitor: page }) => {
  await logIn(page);
  let step = await control<Step | null>('next_step', null);
  while (step) {
    const outcome = await (step.opener ? timeForm(page, step) : timeLoad(page, step)).catch(String);
    await page.goto('about:blank');
    step = await control<Step | null>('next_step', outcome);
  }
});
