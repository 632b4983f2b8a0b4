import { compareNames } from '../i18n/format';

export function sortRows<T>(rows: T[], by: (row: T) => string | number, isDescending: boolean): T[] {
  const compare = (a: string | number, b: string | number) =>
    typeof a === 'number' && typeof b === 'number' ? a - b : compareNames(String(a), String(b));
  return [...rows].sort((a, b) => compare(by(a), by(b)) * (isDescending ? -1 : 1));
}

/** The rows in the order that their keys had; new rows come last, so nothing moves under the pointer. */
export function keepOrder<T>(rows: T[], keys: string[], keyOf: (row: T) => string): T[] {
  const positions = new Map(keys.map((key, index) => [key, index]));
  return sortRows(rows, (row) => positions.get(keyOf(row)) ?? keys.length, false);
}
