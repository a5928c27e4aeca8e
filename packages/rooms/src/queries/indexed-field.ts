/** What a topic's schema does to one field of an index: whether it changes the stored value, and into what. */
import { hashOfText } from '../records/digest.ts';
import { copyOfJson } from '../records/json.ts';
import { jsonSchemaOf, type RowFormat } from './field-types.ts';
import { partOf } from './index-key.ts';
import { isList, isPath, stepsOf, valueAt } from './paths.ts';
import {
  definitionOf,
  outcomeOf,
  partOfSchema,
  type ObjectPart,
  type Outcome,
  type Schema,
  type SchemaPart,
} from './schema-parts.ts';
import { installed, isWords } from './search/hook.ts';

/**
 * - kept: the output has the stored value.
 * - dropped: the output never has the field.
 * - converted: the field's own schema may change it, or fill it in.
 * - computed: only a run of the whole schema tells the value.
 */
export type Effect = 'kept' | 'dropped' | 'converted' | 'computed';

/** Schemas can refer to themselves. */
const DEPTH_MAX = 16;
/** For each schema. Pages choose the fields of their filters, so the later half is forgotten then. Those of indexes come first. */
const REMEMBERED_MAX = 2000;
/** A field that makes a date of one of these holds dates. */
const DATE_SAMPLES = ['2001-02-03T04:05:06.000Z', '2001-02-03', 981_173_106_000];

type Fields = Readonly<Record<string, unknown>>;

/** The outputs of whole schemas, so that several fields of a row need one run. */
const outcomes = /*@__PURE__*/ new WeakMap<object, Outcome>();
const fieldsByFormat = /*@__PURE__*/ new WeakMap<RowFormat, Map<string, IndexedField>>();

/** The parts that a value can end up in, behind all wrappers, unions and pipes. */
function endsOf(schema: Schema, visited = new Set<Schema>(), depth = 0): SchemaPart[] {
  if (visited.has(schema)) return [];
  if (depth > DEPTH_MAX) return [{ kind: 'conversion' }];
  visited.add(schema);
  const part = partOfSchema(schema);
  const inner = part.kind === 'group' ? part.members : part.kind === 'default' ? [part.inner] : [];
  const ends = inner.flatMap((member) => endsOf(member, visited, depth + 1));
  if (part.kind !== 'group') return [part, ...ends];
  return part.allowsNull ? [{ kind: 'scalar' }, ...ends] : ends;
}

const isConverting = ({ kind }: SchemaPart): boolean => kind === 'conversion' || kind === 'default';

function effectIn({ fields, rest }: ObjectPart, name: string): Effect {
  const schema = Object.hasOwn(fields, name) ? fields[name]! : rest;
  if (typeof schema === 'string') return schema;
  return endsOf(schema).some(isConverting) ? 'converted' : 'kept';
}

/** The parts that the values behind one step of a path can end up in. Undefined if the schema lets anything through. */
function endsBehind(part: SchemaPart, step: string): SchemaPart[] | undefined {
  if (part.kind === 'container' && step === '[]')
    return part.item ? endsOf(part.item) : [{ kind: 'conversion' }];
  if (part.kind !== 'object' || step === '[]') return part.kind === 'scalar' ? undefined : [];
  const schema = Object.hasOwn(part.fields, step) ? part.fields[step]! : part.rest;
  return typeof schema !== 'string' ? endsOf(schema) : schema === 'kept' ? undefined : [];
}

/** The schemas that check the values at the end of a path. */
function schemasAt(schema: Schema, [step, ...rest]: readonly string[]): Schema[] {
  if (step === undefined) return [schema];
  return endsOf(schema).flatMap((part) => {
    const inner = schemaBehind(part, step);
    return typeof inner === 'object' || typeof inner === 'function' ? schemasAt(inner, rest) : [];
  });
}

function schemaBehind(part: SchemaPart, step: string): ObjectPart['rest'] | undefined {
  if (step === '[]') return part.kind === 'container' ? part.item : undefined;
  if (part.kind !== 'object') return undefined;
  return Object.hasOwn(part.fields, step) ? part.fields[step]! : part.rest;
}

/** As `effectIn`, for a path. */
function effectAlong(row: ObjectPart, steps: readonly string[]): Effect {
  let ends: SchemaPart[] = [row];
  let isOpen = false;
  for (const step of steps) {
    const behind = ends.map((it) => endsBehind(it, step));
    isOpen ||= behind.includes(undefined);
    ends = behind.flatMap((it) => it ?? []);
    if (ends.some(isConverting)) return 'converted';
  }
  return ends.length > 0 || isOpen ? 'kept' : 'dropped';
}

/** A date outside the years 0 to 9999 has a sign in its ISO text, which would spoil the order. */
export function orderedValueOf(value: unknown): unknown {
  const { toJSON } = Object(value) as { toJSON?: unknown };
  if (typeof toJSON !== 'function') return value;
  const json: unknown = toJSON.call(value) ?? NaN;
  if (!isDate(value) || typeof json !== 'string') return json;
  if (json[0] === '+') return `:${json}`;
  return json[0] === '-' ? `-${999_999 - Number(json.slice(1, 7))}${json.slice(7)}` : json;
}

const isDate = (value: unknown): boolean =>
  Object.prototype.toString.call(value) === '[object Date]';

export class IndexedField {
  readonly name: string;
  /** The field of the row in which it lies. That is itself, unless it is a path (paths.ts). */
  readonly root: string;
  readonly effect: Effect;
  /** Whether the schema that would tell the value is asynchronous. The index cannot wait, and has the stored value. */
  readonly isAsync: boolean = false;
  /** Whether the field can hold lists or objects. Undefined if the parts of the schema do not tell. */
  readonly containers: 'always' | 'sometimes' | 'never' | undefined;
  /** It changes with the effect on the field, as far as the schema's definition shows that. */
  readonly fingerprint: string = '';
  /** Whether the effect can change although the fingerprint and the default stay. */
  readonly mayChangeUnseen: boolean = false;
  /** Such a default is not indexed, so a row that does not store the field lacks it. */
  hasChangingDefault = false;
  /** The schema that gives the value: the row's, or that of a row with this field alone. */
  readonly #schema: Schema | undefined;
  /** The latter, for each kind of row that declares the field. */
  readonly #narrowed: readonly Schema[] = [];
  /** Set for a schema of another library, whose JSON Schema may tell the default. */
  readonly #opaque: RowFormat | undefined;
  /** What these have made of a missing field. It is kept, so that all rows get the same. */
  readonly #defaults: readonly unknown[] = [];
  #isRequired: boolean | undefined;
  #holdsDates: boolean | undefined;

  static of(format: RowFormat | undefined, name: string): IndexedField {
    const key = format?.schema && format.format?.serde === 'json' ? format : WITHOUT_SCHEMA;
    if (!fieldsByFormat.has(key)) fieldsByFormat.set(key, new Map());
    const known = fieldsByFormat.get(key)!;
    if (known.has(name)) return known.get(name)!;
    if (known.size >= REMEMBERED_MAX)
      for (const other of [...known.keys()].slice(REMEMBERED_MAX / 2)) known.delete(other);
    known.set(name, new IndexedField(key, name));
    return known.get(name)!;
  }

  private constructor(format: RowFormat, name: string) {
    const { schema } = format;
    this.name = name;
    this.#schema = schema;
    this.effect = 'kept';
    const ends = schema ? endsOf(schema) : [];
    const objects = ends.filter((it) => it.kind === 'object');
    const isOwn = !isPath(name) || objects.some(({ fields }) => Object.hasOwn(fields, name));
    const steps = isOwn ? [name] : stepsOf(name);
    const root = steps[0]!;
    this.root = root;
    if (schema === undefined || isWords(name)) return;
    const declaring = objects.filter(({ fields }) => Object.hasOwn(fields, root));
    const isRowConverted = ends.some(isConverting);
    const [only, other] = new Set(
      objects.map((it) => (isOwn ? effectIn(it, name) : effectAlong(it, steps))),
    );
    const narrowed = declaring.flatMap((it) => it.only?.(root) ?? []);
    const isAlone = !isRowConverted && objects.length === 1 && narrowed.length === 1;
    if (isRowConverted || other !== undefined || (only === 'converted' && !isAlone))
      this.effect = 'computed';
    // A member such as `z.any()` lets every field through.
    else if (only === 'dropped' && isOwn && acceptsAnyRow(schema, name)) this.effect = 'computed';
    else this.effect = only ?? 'kept';
    if (isAlone) this.#schema = narrowed[0];
    if (isOwn && !isRowConverted && declaring.length > 0)
      this.containers = containersIn(declaring.flatMap(({ fields }) => endsOf(fields[name]!)));
    if (this.effect === 'kept' || this.effect === 'dropped') return;

    const definition = definitionOf(isAlone ? declaring[0]!.fields[root]! : schema);
    this.fingerprint = hashOfText(definition?.text ?? textOfJsonSchema(format)).toString(36);
    const samples = isAlone ? [{}, { [root]: DATE_SAMPLES[0] }] : [{}];
    this.isAsync =
      definition?.hasAsyncFunction ||
      samples.some((row) => outcomeOf(this.#schema, row, true).kind === 'asynchronous');
    if (this.isAsync) return;
    this.mayChangeUnseen = !isAlone || !isOwn || (definition?.hasClosure ?? true);
    this.#narrowed = narrowed;
    this.#opaque = definition ? undefined : format;
    this.#defaults = this.#readDefaults();
    this.checkDefault();
  }

  /** Whether the index may hold another value than the stored one. */
  get isConverted(): boolean {
    return (this.effect === 'converted' || this.effect === 'computed') && !this.isAsync;
  }

  /** Whether the schema rejects a row without the field. Then no view can hide it. */
  get isRequired(): boolean {
    if (this.#isRequired !== undefined) return this.#isRequired;
    const schema = this.#schema;
    const mayRun = schema !== undefined && !definitionOf(schema)?.hasAsyncFunction;
    const outcome = mayRun ? outcomeOf(schema, {}) : undefined;
    this.#isRequired = outcome?.kind === 'rejected' && outcome.fields.includes(this.name);
    return this.#isRequired;
  }

  /** False if that cannot be told. */
  get holdsDates(): boolean {
    this.#holdsDates ??= this.outputsFor(DATE_SAMPLES).some(isDate);
    return this.#holdsDates;
  }

  /** What the field's own schema makes of those of some values that it accepts. Empty unless it converts. */
  outputsFor(samples: readonly unknown[]): unknown[] {
    if (!this.isConverted) return [];
    const { name, root } = this;
    const schemas =
      name === root ? this.#narrowed : this.#narrowed.flatMap((it) => schemasAt(it, stepsOf(name)));
    return schemas.flatMap((schema) =>
      samples.flatMap((sample) => {
        const outcome = outcomeOf(schema, name === root ? { [name]: sample } : sample);
        if (outcome.kind !== 'accepted') return [];
        return [name === root ? this.#fieldIn(outcome) : outcome.value];
      }),
    );
  }

  /** It changes with the default. */
  get textOfDefault(): string {
    return this.hasChangingDefault ? '' : textOf(this.#defaults, isList(this.name));
  }

  /** Asks the schema for the default again. One that reads the clock differs only after a while. */
  checkDefault(): void {
    this.hasChangingDefault ||=
      textOf(this.#readDefaults(), isList(this.name)) !== this.textOfDefault;
  }

  /** The value for the index. It is the stored one if the schema rejects the row, or if its output has no order. */
  valueIn(json: object): unknown {
    const { name, root } = this;
    if (isWords(name)) return installed.search?.textsIn(name, json);
    const whole = Object.hasOwn(json, root) ? (json as Fields)[root] : undefined;
    const stored = name === root ? whole : valueAt(json, name);
    if (!this.isConverted || (whole === undefined && this.hasChangingDefault)) return stored;
    let output = this.#defaults[0];
    if (this.effect === 'computed' || whole !== undefined) {
      const outcome = this.#outcomeFor(json, whole);
      if (outcome.kind !== 'accepted') return stored;
      output = this.#fieldIn(outcome);
    }
    try {
      if (isList(name) && Array.isArray(output)) return output.map(orderedValueOf);
      const value = orderedValueOf(output);
      return value === undefined || partOf(value) !== undefined ? value : stored;
    } catch {
      return stored;
    }
  }

  /** The schema gets a copy, because some change their input. */
  #outcomeFor(json: object, stored: unknown): Outcome {
    if (this.effect === 'converted')
      return outcomeOf(this.#schema, { [this.root]: copyOfJson(stored) });
    if (!outcomes.has(json)) outcomes.set(json, outcomeOf(this.#schema, copyOfJson(json)));
    return outcomes.get(json)!;
  }

  #readDefaults(): unknown[] {
    if (this.#opaque) return [jsonSchemaOf(this.#opaque)?.properties?.[this.name]?.default];
    return this.#narrowed.map((schema) => this.#fieldIn(outcomeOf(schema, {})));
  }

  #fieldIn(outcome: Outcome): unknown {
    return outcome.kind === 'accepted' ? valueAt(Object(outcome.value), this.name) : undefined;
  }
}

const WITHOUT_SCHEMA: RowFormat = {};

const textOf = (values: readonly unknown[], isOfList: boolean): string =>
  JSON.stringify(
    values
      .flatMap((value) => (isOfList ? value : [value]))
      .map((value) => partOf(orderedValueOf(value)) ?? ''),
  );

function acceptsAnyRow(schema: Schema, name: string): boolean {
  if (definitionOf(schema)?.hasAsyncFunction) return false;
  const outcome = outcomeOf(schema, { [name]: 0 });
  return outcome.kind === 'accepted' && Object.hasOwn(Object(outcome.value), name);
}

function containersIn(ends: readonly SchemaPart[]): IndexedField['containers'] {
  if (ends.some(({ kind }) => kind === 'conversion')) return undefined;
  if (!ends.some(({ kind }) => kind === 'container' || kind === 'object')) return 'never';
  return ends.some(({ kind }) => kind === 'scalar') ? 'sometimes' : 'always';
}

/** Defaults are left out, because they may differ each time. */
const textOfJsonSchema = (format: RowFormat): string =>
  JSON.stringify([jsonSchemaOf(format), jsonSchemaOf(format, 'output')], (name, value: unknown) =>
    name === 'default' ? true : value,
  );
