/** Points out the values that a schema gives a row and the file does not have: its defaults, fallbacks and conversions. */
import { isDeepStrictEqual } from 'node:util';
import { shown } from './bad-line.ts';
import { isContainer, meansTheSame, type Fallbacks } from './fallbacks.ts';
import type { ReadingContext } from './readings.ts';
import type { Remarks } from './remarks.ts';

type Row = Readonly<Record<string, unknown>>;

interface Change {
  readonly path: readonly string[];
  /** Undefined if the file has nothing in this place. */
  readonly given: unknown;
  readonly output: unknown;
}

/** Null says no more than a missing field does, and another type with the same meaning is no change. */
function firstChangeIn(given: unknown, output: unknown, path: string[]): Change | undefined {
  if (given === output || (given ?? output ?? null) === null) return undefined;
  if (isContainer(given) && isContainer(output) && isOfOneShape(given, output)) {
    for (const name of Object.keys(output)) {
      const change = firstChangeIn(ownPart(given, name), output[name], [...path, name]);
      if (change !== undefined) return change;
    }
    return undefined;
  }
  const isSame = typeof given !== typeof output && meansTheSame(given, output);
  return isSame || isDeepStrictEqual(given, output) ? undefined : { path, given, output };
}

const isOfOneShape = (a: unknown, b: unknown): boolean =>
  Array.isArray(a) ? Array.isArray(b) && a.length === b.length : !Array.isArray(b);

const ownPart = (row: Row, name: string): unknown =>
  Object.hasOwn(row, name) ? row[name] : undefined;

const placeOf = (path: readonly string[]): string =>
  path.length === 0 ? '' : `${path.join('.')}: `;

function textOf({ path, given, output }: Change): string {
  const place = placeOf(path);
  return given === undefined
    ? `${place}the file has no such field, so the schema gives it ${shown(output)}`
    : `${place}the schema changes ${shown(given)} to ${shown(output)}`;
}

/** Takes a value of the file that has passed the check, and what is stored. A conversion may have dropped a declared field. */
export function remarkOnDropped(
  given: unknown,
  stored: unknown,
  remarks: Remarks,
  path: readonly string[] = [],
): void {
  if (!isContainer(given) || !isContainer(stored) || !isOfOneShape(given, stored)) return;
  for (const [name, part] of Object.entries(given)) {
    if (part === null || part === stored[name]) continue;
    const inner = [...path, name];
    if (Object.hasOwn(stored, name)) remarkOnDropped(part, stored[name], remarks, inner);
    else
      remarks.add(
        'dropped',
        inner[0]!,
        () => `${placeOf(inner.slice(1))}the schema leaves out ${shown(part)}`,
      );
  }
}

export class SchemaChanges {
  readonly #fallbacks: Fallbacks;
  readonly #context: ReadingContext;
  /** By field: what the user can do about its filled empty cells. Undefined if the options have asked for that. */
  readonly #advice = new Map<string, string | undefined>();

  constructor(fallbacks: Fallbacks, context: ReadingContext) {
    this.#fallbacks = fallbacks;
    this.#context = context;
  }

  /** Takes a row that the schema accepts, and its output. The caller looks after the fields in `settled`. */
  checkRow(row: Row, output: unknown, settled: readonly string[] = []): void {
    if (!isContainer(output) || Array.isArray(output)) return this.#checkField('', row, output);
    for (const name of Object.keys(output))
      if (!settled.includes(name)) this.#checkField(name, ownPart(row, name), output[name]);
  }

  /** For an empty cell that the row leaves out. `filling` is the field in the schema's output. */
  async checkEmptyCell(name: string, row: Row, filling: unknown): Promise<void> {
    if (filling === undefined || filling === null || filling === '') return;
    if (!this.#advice.has(name)) this.#advice.set(name, await this.#adviceOn(name, row, filling));
    const advice = this.#advice.get(name);
    if (advice === undefined) return;
    const text = (): string => `the schema fills an empty cell with ${shown(filling)}. ${advice}`;
    this.#context.remarks.add('default', name, text);
  }

  #checkField(name: string, given: unknown, output: unknown): void {
    const change = given === output ? undefined : firstChangeIn(given, output, []);
    if (change === undefined) return;
    const kind = change.given === undefined ? 'added' : 'changed';
    this.#context.remarks.add(kind, name, () => textOf(change));
  }

  async #adviceOn(name: string, row: Row, filling: unknown): Promise<string | undefined> {
    const { empty } = this.#context.conventions;
    // A default is what the schema means by a missing field, but a fallback only hides that it does not fit.
    if (empty === 'missing' && !(await this.#fallbacks.coversField(name, row))) return undefined;
    if (filling === true) return 'If it is a checkbox that is not checked, pass --empty false';
    const keeps = async (value: unknown): Promise<boolean> =>
      (await this.#fallbacks.outputWith(row, [name], value))?.value === value;
    const option = (await keeps(null)) ? 'null' : (await keeps('')) ? 'text' : undefined;
    const helps = option !== undefined && option !== empty;
    return `If that is wrong, write the value into the cell${helps ? `, or pass --empty ${option}` : ''}`;
  }
}
