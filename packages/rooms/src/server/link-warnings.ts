/**
 * Warns of rows that a relation cannot join. That is no error, because no schema has ruled such rows out, and one of them must
 * not end the queries of all users.
 */
import { problemOfValue } from '../queries/conditions.ts';
import { partsOf, valueOfPart } from '../queries/index-key.ts';
import type { IndexRange } from '../queries/ranges.ts';
import { isIntegerText, type LinkChecks, type Step } from '../queries/relations/steps.ts';
import { joinName } from '../queries/tables.ts';
import type { FollowedPartition } from './log/followed-partition.ts';
import type { RareWarnings } from './rare-warnings.ts';

const NUMBERS: IndexRange = ['2', '3'];
/** The texts that begin with a minus sign or a digit. */
const NUMERALS: IndexRange = ['3-', '3:'];

function kindOf(value: unknown): string {
  if (typeof value === 'number') return 'a number that is no safe integer';
  if (typeof value === 'string') return 'a text that is no valid key';
  return Array.isArray(value) ? 'a list' : `a value of the type ${typeof value}`;
}

export class LinkWarnings implements LinkChecks {
  readonly #warnings: RareWarnings;
  readonly #partition: FollowedPartition;
  readonly #room: string;

  constructor(warnings: RareWarnings, partition: FollowedPartition, room: string) {
    this.#warnings = warnings;
    this.#partition = partition;
    this.#room = room;
  }

  onNoKey(step: Step, value: unknown): void {
    const message = 'a relation finds no parent for a row, because its field holds no key';
    this.#warn(message, step, { field: step.field, held: kindOf(value) });
  }

  checkChildren(step: Step): void {
    const { table, fields, indexing, isNumeric } = step;
    const [field] = fields;
    if (field === undefined) return;
    const format = this.#partition.tableOf(table).value;
    if (problemOfValue(format, indexing, field, isNumeric ? '1' : 1)) return;
    const ranges = [isNumeric ? NUMERALS : NUMBERS];
    const others = { table, fields, indexing, ranges, isDescending: false };
    const first = this.#partition.peek(({ indexes }) =>
      indexes.isBuilt(this.#room, others)
        ? indexes.scan(this.#room, others, { count: 1 }).rows[0]
        : undefined,
    );
    if (!first || !isIntegerText(String(valueOfPart(partsOf(first.indexKey)[0]!)))) return;
    const held = isNumeric ? 'string' : 'number';
    const message = "a relation misses children that hold their parent's key in another type";
    const advice = `store one type in all rows, and give the relation keyType: '${held}' if it is this one`;
    this.#warn(message, step, { field, held, advice });
  }

  #warn(message: string, { table }: Step, fields: Record<string, string | undefined>): void {
    const topic = joinName(this.#partition.client.topic, table);
    this.#warnings.warn(message, { topic, room: this.#room, ...fields }, topic);
  }
}
