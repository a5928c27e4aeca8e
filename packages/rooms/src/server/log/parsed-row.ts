/** A row as filters read it, with the number of the items that each of its fields makes a condition go through. */
import type { Valued } from '@odradek/client/versions';
import { jsonOf } from '../../queries/index-key.ts';
import { isList, valueAt } from '../../queries/paths.ts';
import type { RowsDescription } from '../../queries/row-keys.ts';

/** A long text is hashed for a comparison, and so many of its characters count as an item. */
export const CHARACTERS_PER_ITEM = 32;

/** The two versions of the row whose change is being delivered. All queries that hear of it share them. */
const changed: ParsedRow[] = [];

export class ParsedRow {
  readonly json: object | undefined;
  readonly #row: Valued;
  #itemsByList: Map<object, number> | undefined;

  constructor(table: RowsDescription, row: Valued) {
    this.json = jsonOf(table, row);
    this.#row = row;
  }

  static ofChange(table: RowsDescription, row: Valued): ParsedRow {
    const known = changed.find((it) => it.#row === row);
    if (known) return known;
    if (changed.unshift(new ParsedRow(table, row)) > 2) changed.pop();
    return changed[0]!;
  }

  /** For a path through a list it counts all that the list holds. So it goes through each list once, however many paths are asked. */
  itemsAt(field: string): number {
    const isThroughList = isList(field) && !(this.json && field in this.json);
    const value = valueAt(this.json, isThroughList ? field.slice(0, field.indexOf('[]')) : field);
    if (typeof value === 'string') return itemsIn(value);
    if (!isList(field) || !Array.isArray(value)) return 0;
    this.#itemsByList ??= new Map();
    if (!this.#itemsByList.has(value)) this.#itemsByList.set(value, itemsIn(value));
    return this.#itemsByList.get(value)!;
  }
}

function itemsIn(whole: unknown): number {
  let count = 0;
  for (const open = [whole]; open.length > 0;) {
    const value = open.pop();
    if (typeof value === 'string') count += Math.floor(value.length / CHARACTERS_PER_ITEM);
    if (typeof value !== 'object' || value === null) continue;
    if (Array.isArray(value)) count += value.length;
    for (const part of Object.values(value)) open.push(part);
  }
  return count;
}
