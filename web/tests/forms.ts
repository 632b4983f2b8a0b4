// Lists and their forms, by keyboard.
import type { Locator, Page } from 'playwright-core';
import { choose, press } from './keyboard';
import { button, gone } from './locate';

type Values = Record<string, string | boolean>;

export const dialog = (page: Page) => page.getByRole('dialog');

/** The label of a required field ends in an asterisk. */
const labelled = (page: Page, label: string) =>
  dialog(page).getByLabel(new RegExp(`^${label.replace(/[().]/g, '\\$&')}[\\s*]*$`));

/** Chooses the first option that contains the text. */
async function select(list: Locator, text: string) {
  const index = await list
    .locator('option', { hasText: text })
    .first()
    .evaluate((option: HTMLOptionElement) => option.index);
  await press(list, 'Home');
  for (let step = 0; step < index; step++) await list.page().keyboard.press('ArrowDown');
}

export async function fill(page: Page, values: Values) {
  await dialog(page).locator(':focus').waitFor();
  for (const [label, value] of Object.entries(values)) {
    const control = labelled(page, label);
    if (typeof value === 'boolean') {
      if ((await control.isChecked()) !== value) await press(control, 'Space');
    } else if (await control.evaluate(({ tagName }) => tagName === 'SELECT')) await select(control, value);
    else {
      await press(control, 'Control+a');
      await (value ? page.keyboard.insertText(value) : page.keyboard.press('Delete'));
    }
  }
}

export async function send(page: Page, values: Values = {}) {
  await fill(page, values);
  await press(dialog(page).locator('[type=submit]'));
}

/** Sends the open form, and waits until its work is done. */
export async function submit(page: Page, values: Values = {}) {
  await send(page, values);
  const refusal = '[role=alert], [aria-invalid=true]';
  await gone(dialog(page).locator(`form:not(:has(${refusal}))`));
  if (await dialog(page).locator('form').count()) throw new Error(await dialog(page).innerText());
}

export const open = (page: Page, name: string, action: string) =>
  choose(button(page, `Actions for ${name}`), new RegExp(`^${action}`));

/** A form behind a button. */
export async function add(page: Page, label: string, values?: Values) {
  await press(button(page, label));
  await submit(page, values);
}

/** A form in the menu of a row. */
export async function act(page: Page, name: string, action: string, values?: Values) {
  await open(page, name, action);
  await submit(page, values);
}

export async function close(page: Page) {
  await page.keyboard.press('Escape');
  await gone(dialog(page));
}

export async function takeSecret(page: Page) {
  const secret = await dialog(page).locator('.secret code').innerText();
  await close(page);
  return secret;
}

/** Waits for the dialog that tells the outcome, closes it, and returns its text. */
export async function takeResult(page: Page) {
  const text = await dialog(page).locator('.outcome').innerText();
  await close(page);
  return text;
}
