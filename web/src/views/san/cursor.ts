// Moves the keyboard's cursor in the matrix.
import { isBad } from './model';
import type { Row } from './rows';

export interface Cursor {
  row: number;
  column: number;
}

const PAGE = 20;
const STEPS: Record<string, [rows: number, columns: number]> = {
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
  PageUp: [-PAGE, 0],
  PageDown: [PAGE, 0],
  Home: [0, -Infinity],
  End: [0, Infinity],
};

const clamp = (value: number, count: number) => Math.max(0, Math.min(value, count - 1));

/** In reading order, starting over at the end. The dotted column of an offline node says nothing new. */
function nextProblem(rows: Row[], columns: number, from: Cursor): Cursor {
  const count = rows.length * columns;
  for (let step = 1; step <= count; step++) {
    const at = (from.row * columns + from.column + step) % count;
    const cursor = { row: Math.floor(at / columns), column: at % columns };
    const row = rows[cursor.row];
    const state = row?.kind === 'lun' ? row.cells[cursor.column]?.state : undefined;
    if (state && isBad(state)) return cursor;
  }
  return from;
}

/** Undefined if the key does not move the cursor. */
export function moveCursor(rows: Row[], columns: number, from: Cursor, key: string): Cursor | undefined {
  if (key === 'n') return nextProblem(rows, columns, from);
  const step = STEPS[key];
  return (
    step && { row: clamp(from.row + step[0], rows.length), column: clamp(from.column + step[1], columns) }
  );
}
