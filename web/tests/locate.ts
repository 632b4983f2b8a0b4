import type { Locator, Page } from 'playwright-core';

type Scope = Page | Locator;

export const button = (scope: Scope, name: string | RegExp) =>
  scope.getByRole('button', { name, exact: true });
export const link = (scope: Scope, name: string | RegExp) => scope.getByRole('link', { name, exact: true });
export const field = (scope: Scope, name: string | RegExp) =>
  scope.getByRole('textbox', { name, exact: true });
export const row = (page: Page, name: string) => page.getByRole('row').filter({ has: link(page, name) });
export const rowWith = (scope: Scope, hasText: string) => scope.getByRole('row').filter({ hasText });
export const region = (scope: Scope, name: string) => scope.getByRole('region', { name, exact: true });
export const problems = (page: Page) => page.getByRole('list', { name: 'Needs attention' });
export const see = (scope: Scope, text: string | RegExp) => scope.getByText(text).first().waitFor();
export const gone = (locator: Locator) => locator.waitFor({ state: 'detached' });

/** Chooses an action from the menu of a storage or volume. */
export async function choose(page: Page, name: string, action: string) {
  await button(page, `Actions for ${name}`).click();
  await page.getByRole('menuitem', { name: new RegExp(`^${action}`) }).click();
}

/** Fills in the open dialog, confirms it, and waits until its work is done. */
export async function confirm(page: Page, values: Record<string, string> = {}) {
  const dialog = page.getByRole('dialog');
  for (const [name, value] of Object.entries(values)) await field(dialog, name).fill(value);
  await dialog.locator('[type=submit]').click();
  await gone(dialog);
}

export const focused = (locator: Locator) => locator.and(locator.page().locator(':focus')).waitFor();

/** Presses a key until the element has the focus. */
export async function reach(target: Locator, key = 'Tab') {
  await target.waitFor();
  for (let presses = 0; presses < 80; presses++) {
    // One round trip to the browser; `evaluate` takes several.
    if (await target.and(target.page().locator(':focus')).count()) return;
    await target.page().keyboard.press(key);
  }
  throw new Error(`${key} does not lead to ${await target.textContent()}`);
}
