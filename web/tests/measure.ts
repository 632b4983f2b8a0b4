import type { Page } from 'playwright-core';

export const median = (values: number[]) =>
  Math.round([...values].sort((a, b) => a - b)[values.length >> 1] ?? NaN);

/** The time at which the page first shows an element, by the page's own clock. */
export async function timeOf(page: Page, selector: string): Promise<number> {
  const time = await page.waitForFunction((wanted) => document.querySelector(wanted) && Date.now(), selector);
  return Number(await time.jsonValue());
}

/** Scrolls by a row in each frame, and returns how long the frames took. */
export const frameTimes = (page: Page) =>
  page.getByRole('main').evaluate(async (main) => {
    const times: number[] = [];
    let last = await new Promise(requestAnimationFrame);
    while (times.length < 60) {
      main.scrollBy(0, 40);
      const now = await new Promise(requestAnimationFrame);
      times.push(now - last);
      last = now;
    }
    return times;
  });

/** Returns a function that gives the milliseconds of CPU time that the page's main thread has used since. */
export async function startCpuClock(page: Page) {
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  return async () => {
    const { metrics } = await session.send('Performance.getMetrics');
    return Math.round(1000 * (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? NaN));
  };
}
