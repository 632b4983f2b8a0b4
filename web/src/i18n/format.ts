// Sizes, times and lists in the user's language. Points in time are seconds since the epoch, as in the API.
import { perLanguage } from '.';
import { word } from './words';

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
export const DAY = 86400;

const decimal = perLanguage(
  (tag) => new Intl.NumberFormat(tag, { maximumFractionDigits: 1, useGrouping: false }),
);
const dates = perLanguage(
  (tag) => new Intl.DateTimeFormat(tag, { dateStyle: 'medium', timeStyle: 'short', hourCycle: 'h23' }),
);
const calendar = perLanguage((tag) => new Intl.DateTimeFormat(tag, { dateStyle: 'medium' }));
const clock = perLanguage((tag) => new Intl.DateTimeFormat(tag, { timeStyle: 'short', hourCycle: 'h23' }));
const lists = perLanguage((tag) => new Intl.ListFormat(tag));
const relative = perLanguage((tag) => new Intl.RelativeTimeFormat(tag));

const rounded = (value: number) => decimal().format(value < 10 ? value : Math.round(value));
const powerOf = (bytes: number) => Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), UNITS.length - 1);
const scaled = (bytes: number) => rounded(bytes / 1024 ** powerOf(bytes));

export const now = () => Date.now() / 1000;
export const size = (bytes: number) => `${scaled(bytes)} ${UNITS[powerOf(bytes)]}`;

/** "9.6 of 24 TiB", "922 GiB of 4 TiB" */
export const sizeOf = (used: number, total: number) =>
  word('partOf', { part: powerOf(used) === powerOf(total) ? scaled(used) : size(used), whole: size(total) });

export const percent = (fraction: number) => `${Math.round(fraction * 100)} %`;
export const milliseconds = (ms: number) =>
  word('milliseconds', { n: ms < 0.1 ? `< ${rounded(0.1)}` : rounded(ms) });

export function duration(seconds: number): string {
  if (seconds < 60) return word('seconds', { n: Math.max(0, Math.floor(seconds)) });
  if (seconds < 3600) return word('minutes', { n: Math.floor(seconds / 60) });
  if (seconds < 2 * DAY) return word('hours', { n: Math.floor(seconds / 3600) });
  return word('days', { n: Math.floor(seconds / DAY) });
}

export const ago = (time: number) => word('ago', { duration: duration(now() - time) });

/** "in 19 months" */
export function inAbout(seconds: number): string {
  const days = seconds / DAY;
  if (days < 2) return relative().format(Math.ceil(days * 24), 'hour');
  if (days < 60) return relative().format(Math.round(days), 'day');
  if (days < 730) return relative().format(Math.round(days / 30.4), 'month');
  return relative().format(Math.round(days / 365), 'year');
}

export const dateTime = (time: number) => dates().format(time * 1000);
export const day = (time: number) => calendar().format(time * 1000);
export const clockTime = (time: number) => clock().format(time * 1000);
export const list = (items: string[]) => lists().format(items);

const collator = new Intl.Collator('en', { numeric: true });

/** Natural order: disk-2 comes before disk-10. */
export const compareNames = (a: string, b: string) => collator.compare(a, b);
