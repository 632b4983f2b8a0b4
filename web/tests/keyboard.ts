// Uses the page as somebody without a mouse does: what Tab and the arrow keys don't reach fails the test.
import type { Locator } from 'playwright-core';
import { reach } from './locate';

const precedesFocus = (target: Locator) =>
  target.evaluate(
    (element) =>
      !!((document.activeElement?.compareDocumentPosition(element) ?? 0) & Node.DOCUMENT_POSITION_PRECEDING),
  );

/** Waits until the control is enabled. */
export async function press(target: Locator, key = 'Enter') {
  const enabled = target.and(target.page().locator(':not([aria-disabled=true])'));
  await reach(enabled, (await precedesFocus(enabled)) ? 'Shift+Tab' : 'Tab');
  await target.page().keyboard.press(key);
}

/** Replaces the text of a field. */
export async function type(field: Locator, text: string) {
  await press(field, 'Control+a');
  await field.page().keyboard.type(text);
}

export async function choose(menuButton: Locator, name: string | RegExp) {
  const page = menuButton.page();
  await press(menuButton);
  await page.locator('[role=menuitem]:focus').waitFor();
  await reach(page.getByRole('menuitem', { name }), 'ArrowDown');
  await page.keyboard.press('Enter');
}
