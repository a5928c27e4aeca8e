/**
 * Prints rows as a table or as JSON. Tables have no borders and at least two spaces between columns, so they are easy
 * to process with `grep` and `awk`.
 */
import stringWidth from 'string-width';
import { printMessage } from './messages.ts';
import { styleFor } from './style.ts';
import { visible } from './terminal.ts';
import type { World } from '../host/world.ts';

const GAP = '  ';

export function formatTable(
  headings: readonly string[],
  rows: readonly (readonly (string | number)[])[],
  decorate: (heading: string) => string = (heading) => heading,
): string {
  const cells = [headings, ...rows.map((row) => row.map((cell) => oneLine(String(cell))))];
  const widths = cells.map((row) => row.map(widthOf));
  const columns = headings.map((_, at) =>
    widths.reduce((widest, row) => Math.max(widest, row[at] ?? 0), 0),
  );
  const lines = cells.map((row, n) =>
    row
      .map((cell, at) => {
        const padding = ' '.repeat(columns[at]! - widths[n]![at]!);
        return `${n === 0 ? decorate(cell) : cell}${padding}`;
      })
      .join(GAP)
      .trimEnd(),
  );
  return `${lines.join('\n')}\n`;
}

/** The number of columns that a terminal needs for the text. Only text with other characters than ASCII is measured. */
const widthOf = (text: string): number =>
  /^[\x20-\x7e]*$/.test(text) ? text.length : stringWidth(visible(text));

/** Without `hasHeadings`, the rows continue an earlier table. */
export function writeTable(
  world: World,
  headings: readonly string[],
  rows: readonly (readonly (string | number)[])[],
  hasHeadings = true,
): Promise<void> {
  const table = formatTable(headings, rows, styleFor(world, world.stdout).bold);
  return world.stdout.write(hasHeadings ? table : table.slice(table.indexOf('\n') + 1));
}

/** Prints rows as JSON, one object per line, or as a table. Instead of an empty table, prints the message `none`. */
export async function writeRows<Row>(
  world: World,
  rows: readonly Row[],
  {
    json,
    none,
    columns,
  }: {
    readonly json: boolean | undefined;
    readonly none: string;
    /** The headings with the value of a row in each column. */
    readonly columns: Readonly<Record<string, (row: Row) => string | number>>;
  },
): Promise<void> {
  if (json) await writeJson(world, rows);
  else if (rows.length === 0) await printMessage(world, none);
  else
    await writeTable(
      world,
      Object.keys(columns),
      rows.map((row) => Object.values(columns).map((cell) => cell(row))),
    );
}

export const writeJson = (world: World, rows: readonly unknown[]): Promise<void> =>
  world.stdout.write(rows.map((row) => `${JSON.stringify(row)}\n`).join(''));

/** Escapes control characters, so that each row remains one line. */
export const oneLine = (text: string): string =>
  text.replace(/[\u0000-\u001f\u007f]/g, (character) => JSON.stringify(character).slice(1, -1));
