/**
 * A writer stores the schema's output if that is a valid input. So if the schema converts whole rows, a stored row can
 * have values that were computed from hidden fields, such as a total. Readers compute them anew, so they need not be sent.
 */
import { fieldOf, isPlainObject, isSameValue } from '@odradek/client/same-value';
import type { AnyTopic } from '../../app/rules.ts';
import { agrees } from './drop-fields.ts';
import { fieldOf as partOf } from './hidden-fields.ts';
import { bytesOf, inputOf, trySchema, type KnownPart } from './known-row.ts';
import { convertsRows } from './schema-fields.ts';

const TRIED_MAX = 256;
const REMEMBERED_MAX = 1024;

/** By topic, the top-level fields whose stored value is known to reach the output. */
const readByTopic = /*@__PURE__*/ new WeakMap<AnyTopic, Set<string>>();

type Row = Record<string, unknown>;

/** A stored field, and what the schema has in its place without the hidden fields and with them. */
interface Place {
  readonly parent: Row;
  readonly name: string;
  readonly shown: unknown;
  readonly whole: unknown;
}

/**
 * Takes a row without its hidden fields, and the schema's output for the whole row. Returns bytes that give the same
 * output as `shown`. Throws if the row needs too many runs of the schema.
 */
export function withoutComputedValues(
  topic: AnyTopic,
  shown: KnownPart,
  wholeOutput: unknown,
): Uint8Array {
  if (!convertsRows(topic)) return shown.bytes;
  const trial = new RowTrial(topic, shown);
  const groups = new Map<string, Place[]>();
  collectOverwritten(trial.input, shown.output, wholeOutput, '', groups);
  if (groups.size > TRIED_MAX)
    throw new RangeError(`the schema of ${topic.name} converts too many fields of this row`);
  for (const places of groups.values()) {
    if (trial.changeIfSame(places, () => undefined)) continue;
    // The schema may require a field that it overwrites.
    if (places.some((it) => !isSameValue(it.shown, it.whole)))
      trial.changeIfSame(places, (it) => it.shown);
  }
  removeIgnored(topic, trial, shown.output);
  return trial.hasChanged ? bytesOf(topic, trial.input, shown.bytes) : shown.bytes;
}

/** Finds the stored values that differ from the output. The items of a list share one group for each field. */
function collectOverwritten(
  stored: unknown,
  shown: unknown,
  whole: unknown,
  path: string,
  groups: Map<string, Place[]>,
): void {
  for (const [name, value] of Object.entries(stored as Row)) {
    const inner = { shown: partOf(shown, name), whole: partOf(whole, name) };
    const isRenamed = inner.shown === undefined && inner.whole === undefined;
    if (isRenamed || isSameValue(value, inner.shown)) continue;
    const innerPath = Array.isArray(stored) ? path : `${path}.${name}`;
    if (haveSameShape(value, inner.shown)) {
      collectOverwritten(value, inner.shown, inner.whole, innerPath, groups);
      continue;
    }
    if (!groups.has(innerPath)) groups.set(innerPath, []);
    groups.get(innerPath)!.push({ parent: stored as Row, name, ...inner });
  }
}

function haveSameShape(one: unknown, other: unknown): boolean {
  if (!Array.isArray(one) || !Array.isArray(other))
    return isPlainObject(one) && isPlainObject(other);
  return one.length === other.length && [...one, ...other].every(isPlainObject);
}

/** A computed field also goes if it happens to equal the output. Otherwise its absence would tell of a hidden field. */
function removeIgnored(topic: AnyTopic, trial: RowTrial, output: unknown): void {
  const read = readByTopic.get(topic) ?? new Set<string>();
  readByTopic.set(topic, read);
  const names = Object.keys(trial.input).filter((name) => !read.has(name));
  for (const name of names.slice(0, TRIED_MAX)) {
    const value = trial.input[name];
    if (!isSameValue(value, partOf(output, name))) continue;
    const places = [{ parent: trial.input, name, shown: value, whole: value }];
    if (trial.isSameWith(places, () => otherThan(value))) {
      trial.changeIfSame(places, () => undefined);
      continue;
    }
    if (read.size >= REMEMBERED_MAX) read.clear();
    read.add(name);
  }
}

function otherThan(value: unknown): unknown {
  if (typeof value === 'number') return value + 1;
  return typeof value === 'boolean' ? !value : `${JSON.stringify(value)}7`;
}

/** Tries changes of a row that must leave the schema's output as it is. The value undefined removes a field. */
class RowTrial {
  readonly input: Row;
  hasChanged = false;
  readonly #topic: AnyTopic;
  readonly #output: unknown;

  constructor(topic: AnyTopic, { bytes, output }: KnownPart) {
    this.input = inputOf(topic, bytes) as Row;
    this.#topic = topic;
    this.#output = output;
  }

  isSameWith(places: readonly Place[], valueOf: (place: Place) => unknown): boolean {
    const originals = places.map(({ parent, name }) => fieldOf(parent, name));
    for (const place of places) place.parent[place.name] = valueOf(place);
    const converted = this.#convert();
    for (const [at, { parent, name }] of places.entries()) parent[name] = originals[at];
    if (converted === undefined) return false;
    return (
      isSameValue(converted.value, this.#output) ||
      agrees(converted.value, this.#output, this.#convert()?.value)
    );
  }

  changeIfSame(places: readonly Place[], valueOf: (place: Place) => unknown): boolean {
    if (!this.isSameWith(places, valueOf)) return false;
    for (const place of places) place.parent[place.name] = valueOf(place);
    this.hasChanged = true;
    return true;
  }

  /** The row passes through its format, which leaves out the removed fields and may not take a value of the output. */
  #convert(): ReturnType<typeof trySchema> {
    try {
      return trySchema(this.#topic, inputOf(this.#topic, bytesOf(this.#topic, this.input)));
    } catch {
      return undefined;
    }
  }
}
