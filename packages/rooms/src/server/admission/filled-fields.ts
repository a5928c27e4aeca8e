/**
 * Finds the fields that a schema makes up for hidden ones, as with `default` or `catch`. It looks only at what the user
 * is shown and at the names in the view, so the result does not tell whether the row has a hidden field.
 */
import { fieldOf, isSameValue, type Fields } from '@odradek/client/same-value';
import type { AnyTopic } from '../../app/rules.ts';
import { outcomeOf } from '../../queries/schema-parts.ts';
import { inputOf, trySchema, type KnownPart } from './known-row.ts';
import { convertsRows, listedFields } from './schema-fields.ts';

/** What a view has returned, other than true and false. */
export interface Choice {
  readonly kind: 'only' | 'except';
  readonly names: readonly string[];
  readonly reviewedVersion?: number | undefined;
}

/** Values that are put into a hidden field, to see which fields of the output follow it. */
const SAMPLES = [7, '7', true, false, '2001-02-03T04:05:06.000Z', [7], ['7']];

/** Returns names of the schema's output. `stored` has the fields of `shown`, and `choice` their present names. */
export function filledFields(
  topic: AnyTopic,
  shown: KnownPart,
  stored: readonly string[],
  { kind, names }: Choice,
): string[] {
  if (topic.value.schema === undefined) return [];
  const output = Object(shown.output) as Fields;
  const added = Object.keys(output).filter(
    (name) => !stored.includes(name) && output[name] !== undefined,
  );
  if (added.length === 0) return [];
  const listed = listedFields(topic);
  const trial = new Trial(topic, shown);
  // `only` names what is written, so it does not hide what the schema computes from the shown fields.
  const isHidden = (name: string): boolean =>
    kind === 'except'
      ? names.includes(name)
      : !names.includes(name) && (listed?.has(name) ?? trial.isRead(name));
  const filled = added.filter(isHidden);
  const computed = added.filter((name) => !filled.includes(name) && !listed?.has(name));
  if (computed.length === 0) return filled.toSorted();
  const hidden = kind === 'except' ? names : [...(listed?.keys() ?? filled)].filter(isHidden);
  const following = hidden.flatMap((name) => trial.followers(name, computed));
  return [...new Set([...filled, ...following])].toSorted();
}

/** By topic, the names that its schema has been seen to compute from an optional field. */
const computedByTopic = /*@__PURE__*/ new WeakMap<AnyTopic, Set<string>>();

/** Whether the schema's output would have the field `name` if the row had one more of the optional fields. */
export function mayCompute(topic: AnyTopic, row: KnownPart, name: string): boolean {
  if (!convertsRows(topic)) return false;
  const computed = computedByTopic.get(topic) ?? new Set<string>();
  computedByTopic.set(topic, computed);
  if (!computed.has(name) && new Trial(topic, row).mayAdd(name)) computed.add(name);
  return computed.has(name);
}

/** Runs the schema on the shown row with one more field. */
class Trial {
  readonly #topic: AnyTopic;
  readonly #shown: KnownPart;

  constructor(topic: AnyTopic, shown: KnownPart) {
    this.#topic = topic;
    this.#shown = shown;
  }

  /** Whether the schema reads an input field of this name. */
  isRead(name: string): boolean {
    return SAMPLES.some((sample) => {
      const output = this.#outputWith({ [name]: sample });
      return output === undefined || this.#differs(output, name);
    });
  }

  /** Which of the `computed` fields are the hidden field under another name, or depend on its default. */
  followers(hidden: string, computed: readonly string[]): string[] {
    const isFilled = fieldOf(Object(this.#shown.output), hidden) !== undefined;
    const choices = listedFields(this.#topic)?.get(hidden)?.enum?.slice(0, 2);
    for (const sample of choices ?? SAMPLES) {
      const output = this.#outputWith({ [hidden]: sample });
      if (output === undefined) continue;
      // An optional field is simply absent, and the schema has computed the others without it.
      if (!isFilled && Object.hasOwn(output, hidden)) return [];
      const changed = computed.filter((name) => this.#differs(output, name));
      if (changed.length === 0) continue;
      // A random value changes in each run, whatever the input is.
      const again = this.#outputWith({}) ?? {};
      return changed.filter((name) => !this.#differs(again, name));
    }
    return [];
  }

  /** Whether a value in one of the other fields that the row lacks gives the output a field of this name. */
  mayAdd(name: string): boolean {
    return this.#missingFields().some((missing) => {
      const samples = listedFields(this.#topic)?.get(missing)?.enum?.slice(0, 1) ?? [
        ...SAMPLES,
        {},
      ];
      const adds = (sample: unknown): boolean =>
        Object.hasOwn(this.#outputWith({ [missing]: sample }) ?? {}, name);
      return missing !== name && samples.some(adds);
    });
  }

  /** The fields that the schema looks for in the row, and does not find. */
  #missingFields(): string[] {
    const missing = new Set<string>();
    const note = (row: object, name: string | symbol): boolean => {
      if (typeof name === 'string' && !(name in row)) missing.add(name);
      return name in row;
    };
    const watched = new Proxy(inputOf(this.#topic, this.#shown.bytes) as object, {
      has: note,
      get: (row, name): unknown => (note(row, name) ? Reflect.get(row, name) : undefined),
    });
    outcomeOf(this.#topic.value.schema, watched);
    return [...missing];
  }

  #outputWith(fields: Fields): Fields | undefined {
    const input = inputOf(this.#topic, this.#shown.bytes) as Fields;
    const converted = trySchema(this.#topic, { ...input, ...fields });
    return converted && (Object(converted.value) as Fields);
  }

  #differs(output: Fields, name: string): boolean {
    return !isSameValue(fieldOf(output, name), fieldOf(Object(this.#shown.output), name));
  }
}
