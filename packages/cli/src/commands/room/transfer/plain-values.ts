/** Makes records of the rows of CSV and of plain JSON values, by the options of the command. */
import type { StandardSchema } from '@odradek/client';
import { ExactNumber, stringifyExactly } from '@odradek/client/filter';
import { messageOf } from '@odradek/ports/errors';
import { utf8Encode } from '@odradek/protocol';
import { isEventTable, type AnyTopic } from '@odradek/rooms/app';
import { fieldsOfSchema, withoutRowFallback, type CarriedRecord } from '@odradek/rooms/operator';
import { UsageError } from '../../../host/world.ts';
import { isObject } from '../../../records/envelope.ts';
import { BadLine, quoted, wholeCharacters } from './bad-line.ts';
import { dateIn } from './dates.ts';
import { asReadersGetIt } from './exact-json.ts';
import { unwrapped } from './extended-json.ts';
import type { ImportOptions } from './import-options.ts';
import { lossIn } from './misread.ts';
import type { ReadingContext } from './readings.ts';
import type { Remarks } from './remarks.ts';
import { TypedCells, type EmptyCells } from './typed-cells.ts';

const USUAL_KEYS = ['id', 'key'];
const MONGO_KEY = '_id';
const MONGO_KEY_OF_EVENT =
  '_id: a table of events is sorted by its keys. Pass --ignore _id or --rename _id=FIELD for new keys in the order of the events, or --key-field _id for keys that replies can name, with new events sorted in front of them';

type Fields = ReadonlyMap<string, unknown>;
type Row = Record<string, unknown>;
type Envelope = Omit<CarriedRecord, 'value'>;

/** "Due date" in a header is the field `dueDate`. */
const loosely = (name: string): string =>
  name
    .normalize('NFKC')
    .toLowerCase()
    .replace(/[\s_-]/g, '');

const isRow = (json: unknown): json is Row => isObject(json) && !(json instanceof ExactNumber);

/** The schema of an object whose one field `value` has the given schema. */
export const asField = (schema: StandardSchema): StandardSchema => ({
  '~standard': {
    version: 1,
    vendor: 'odradek',
    async validate(row) {
      const result = await schema['~standard'].validate((row as Row)['value']);
      if (result.issues === undefined) return { value: { value: result.value } };
      return { issues: result.issues.map(({ message }) => ({ message, path: ['value'] })) };
    },
  },
});

export class PlainValues {
  readonly #topic: AnyTopic;
  readonly #options: ImportOptions;
  readonly #needsKey: boolean;
  /** Undefined if the schema does not list its fields. */
  readonly #declared: readonly string[] | undefined;
  /** The fields that may have the key, and all that say something of the record. */
  readonly #keys: readonly string[];
  readonly #special: readonly string[];
  readonly #renamed: ReadonlyMap<string, string>;
  /** The names in --rename and --ignore that the file has not had so far. */
  readonly #unmet: Set<string>;
  /** From a column such as "Title" in --key-field to the field `title`, which it fills, too. */
  readonly #twins = new Map<string, string>();
  readonly #remarks: Remarks;
  /** For cells, for objects of JSON, and for its other values. Undefined without a schema. */
  readonly #typedCells: TypedCells | undefined;
  readonly #typed: TypedCells | undefined;
  readonly #typedOther: TypedCells | undefined;

  constructor(topic: AnyTopic, needsKey: boolean, options: ImportOptions, context: ReadingContext) {
    const { keyField, roomField, authorField, timeField, rename = {} } = options;
    this.#topic = topic;
    this.#options = options;
    this.#needsKey = needsKey;
    this.#declared = fieldsOfSchema(topic);
    this.#keys = keyField !== undefined ? [keyField] : needsKey ? USUAL_KEYS : [];
    this.#special = [roomField, authorField, timeField].filter((name) => name !== undefined);
    this.#renamed = new Map(Object.entries(rename));
    this.#unmet = new Set([...this.#renamed.keys(), ...(options.ignore ?? [])]);
    this.#remarks = context.remarks;
    const { schema } = topic.value;
    if (schema === undefined && options.empty === 'false')
      throw new UsageError(
        `--empty false is for fields of booleans, and ${topic.name} has no schema`,
      );
    this.#typedCells = schema && new TypedCells(withoutRowFallback(schema), context);
    this.#typed = schema && new TypedCells(schema, context);
    this.#typedOther = schema && new TypedCells(asField(schema), context);
  }

  get hasSchema(): boolean {
    return this.#topic.value.schema !== undefined;
  }

  /** The field that a cell of a header stands for. Undefined if neither the schema nor an option names it. */
  knownFieldOf(cell: string): string | undefined {
    const { ignore = [] } = this.#options;
    const names = [...this.#renamed.keys(), ...(this.#declared ?? [])];
    names.push(...this.#keys, ...this.#special, ...ignore);
    const name = names.includes(cell) ? cell : names.find((it) => loosely(it) === loosely(cell));
    return name === undefined ? undefined : (this.#renamed.get(name) ?? name);
  }

  /** The field of each column, or '' for one without a name. Throws `BadLine`. */
  columnsOf(header: readonly string[]): string[] {
    const names = header.map((cell) => this.knownFieldOf(cell) ?? cell.trim());
    const named = names.filter((name) => name !== '');
    const present = new Set([...header, ...named].map(loosely));
    for (const name of this.#unmet) if (present.has(loosely(name))) this.#unmet.delete(name);
    this.checkOptionsUsed();
    const twice = named.find((name, at) => named.indexOf(name) !== at && !this.#isIgnored(name));
    if (twice !== undefined) throw new BadLine(`two columns are ${quoted(twice)}`);
    const key = this.#keyAmong((name) => named.includes(name));
    const missing = this.#special.find((name) => !named.includes(name));
    if (missing !== undefined) throw new BadLine(`there is no column ${quoted(missing)}`);
    for (const name of key === undefined ? this.#special : [key, ...this.#special]) {
      const twin = this.#declared?.find((it) => loosely(it) === loosely(name));
      const isFree = twin !== undefined && !named.includes(twin) && !this.#isIgnored(name);
      if (isFree && !this.#declared!.includes(name)) this.#twins.set(name, twin);
    }
    const unknown = named.filter(
      (name) => this.#isInValue(name, key) && this.#declared?.includes(name) === false,
    );
    if (unknown.length === 0) return names;
    throw new BadLine(
      `the schema does not have ${unknown.map(quoted).join(', ')}, but ${[...new Set(this.#declared)].join(', ')}: pass --rename OLD=NEW or --ignore FIELD`,
    );
  }

  /** Whether the import uses this field of the file. */
  isUsed(name: string): boolean {
    return !this.#isIgnored(name) || this.#keys.includes(name) || this.#special.includes(name);
  }

  /** Returns the record, and its value as an object. */
  async recordOfCells(
    cells: ReadonlyMap<string, string>,
    empty: EmptyCells,
  ): Promise<[CarriedRecord, Row]> {
    const [envelope, fields] = this.#split(cells);
    for (const [name, twin] of this.#twins) fields.set(twin, cells.get(name)!);
    const value = (await this.#typedCells?.ofCells(fields, empty)) ?? this.#textsOf(fields, empty);
    return [await this.#recordOf(envelope, value), value];
  }

  /**
   * Takes a result of `parseExactly`, and with --rows-at its name or index. `mayHaveWrappers` is false if it certainly has
   * no Extended JSON.
   */
  async recordOfJson(
    json: unknown,
    name: string | number | undefined,
    mayHaveWrappers: boolean,
  ): Promise<CarriedRecord> {
    if (!isRow(json)) return this.#recordOfOther(json, name);
    const given = Object.entries(json);
    const all = new Map(given.map(([field, value]) => [this.#renamed.get(field) ?? field, value]));
    if (this.#unmet.size > 0)
      for (const field of [...Object.keys(json), ...all.keys()]) this.#unmet.delete(field);
    if (all.size < given.length) throw new BadLine('--rename gives two fields the same name');
    if (all.has(MONGO_KEY) && !all.has('id') && this.#takesMongoKeyAsId()) {
      all.set('id', all.get(MONGO_KEY));
      all.delete(MONGO_KEY);
    }
    const key = this.#keyOfName(name, all);
    // Firebase has the key only outside the row.
    if (key !== undefined && !all.has('id') && this.#declared?.includes('id')) all.set('id', key);
    const [envelope, fields] = this.#split(all, key);
    let value = Object.fromEntries(fields);
    if (mayHaveWrappers) value = await this.#inWantedForm(value, all);
    if (this.#typed !== undefined) value = await this.#typed.ofFields(this.#forReaders(value));
    return this.#recordOf(envelope, value);
  }

  /** Call it after the last record. Throws if an option names a field that the file does not have. */
  checkOptionsUsed(): void {
    const [name] = this.#unmet;
    if (name !== undefined)
      throw new Error(`--rename or --ignore names ${quoted(name)}, which the file does not have`);
  }

  /** Without a schema, all cells stay text. */
  #textsOf(cells: ReadonlyMap<string, string>, empty: EmptyCells): Row {
    const meanings = { missing: undefined, null: null, text: '', false: undefined };
    const usual = meanings[this.#options.empty ?? 'missing'];
    const entries = [...cells].map(([name, text]) => [
      name,
      text !== '' || empty.texts.includes(name) ? text : usual,
    ]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as Row;
  }

  async #recordOfOther(json: unknown, name: string | number | undefined): Promise<CarriedRecord> {
    const [envelope] = this.#split(new Map(), this.#keyOfName(name, new Map()));
    if (json === null || this.#typedOther === undefined) return this.#recordOf(envelope, json);
    const { value } = await this.#typedOther.ofFields(this.#forReaders({ value: json }));
    return this.#recordOf(envelope, value);
  }

  #takesMongoKeyAsId(): boolean {
    const isNamed = this.#options.keyField !== undefined || this.#isIgnored(MONGO_KEY);
    return (
      !isNamed && this.#declared?.includes('id') === true && !this.#declared.includes(MONGO_KEY)
    );
  }

  #forReaders(value: Row): Row {
    return asReadersGetIt(value, this.#remarks) as Row;
  }

  /** The wrappers of Extended JSON stay if the schema takes them. Without a schema, they go if the key has one. */
  async #inWantedForm(value: Row, all: Fields): Promise<Row> {
    const plain = unwrapped(value);
    if (plain === value || !isRow(plain)) return value;
    if (this.#typed !== undefined)
      return (await this.#typed.takesAsItIs(this.#forReaders(value))) ? value : plain;
    const key = this.#keyAmong((name) => all.has(name));
    return key !== undefined && isRow(all.get(key)) ? plain : value;
  }

  /** The name of a row is its key, unless --key-field says otherwise. Its index is, unless it has a key of its own. */
  #keyOfName(name: string | number | undefined, all: Fields): string | undefined {
    if (name === undefined || this.#options.keyField !== undefined) return undefined;
    const hasOwnKey = [...USUAL_KEYS, MONGO_KEY].some((it) => all.has(it));
    return typeof name === 'number' && hasOwnKey ? undefined : String(name);
  }

  #isIgnored(name: string): boolean {
    return this.#options.ignore?.includes(name) ?? false;
  }

  /** The key and the like stay in the value too, unless the schema is known to lack them. */
  #isInValue(name: string, key: string | undefined): boolean {
    const isSpecial = name === key || this.#special.includes(name);
    return !this.#isIgnored(name) && !(isSpecial && this.#declared?.includes(name) === false);
  }

  #keyAmong(has: (name: string) => boolean): string | undefined {
    // An event needs no key, but `_id` has no other place to go if the schema lacks it.
    const takesMongoKey =
      this.#options.keyField === undefined &&
      (this.#needsKey ||
        (this.#declared?.includes(MONGO_KEY) === false && !this.#isIgnored(MONGO_KEY)));
    const key = this.#keys.find(has) ?? (takesMongoKey && has(MONGO_KEY) ? MONGO_KEY : undefined);
    if (key === MONGO_KEY && takesMongoKey && isEventTable(this.#topic))
      throw new BadLine(MONGO_KEY_OF_EVENT);
    if (key !== undefined || this.#keys.length === 0) return key;
    const advice = this.#needsKey ? ': name the field with the key in --key-field' : '';
    throw new BadLine(`there is no field ${this.#keys.map(quoted).join(' or ')}${advice}`);
  }

  #split<Value>(
    all: ReadonlyMap<string, Value>,
    givenKey?: string,
  ): [Envelope, Map<string, Value>] {
    const { room, roomField, authorField, timeField } = this.#options;
    // A field that repeats the given key need not be in the schema.
    const key =
      givenKey === undefined
        ? this.#keyAmong((name) => all.has(name))
        : USUAL_KEYS.find((name) => all.get(name) === givenKey);
    const required = (name: string): string => {
      const text = textIn(all, name);
      if (text === null) throw new BadLine(`${name}: it is empty`);
      return text;
    };
    const envelope: Envelope = {
      room: roomField === undefined ? room! : required(roomField),
      topic: this.#topic.name,
      key:
        givenKey ?? (key === undefined ? null : this.#needsKey ? required(key) : textIn(all, key)),
      author: authorField === undefined ? null : textIn(all, authorField),
      timestampMs:
        timeField === undefined ? undefined : this.#timeOf(timeField, required(timeField)),
      version: this.#topic.version ?? 1,
      headers: [],
    };
    return [envelope, new Map([...all].filter(([name]) => this.#isInValue(name, key)))];
  }

  #timeOf(name: string, text: string): number {
    try {
      // A shorter number could be seconds.
      const timeMs = /^\d{12,15}$/.test(text)
        ? Number(text)
        : dateIn(text, this.#options)?.instantMs();
      if (timeMs !== undefined && timeMs >= 0) {
        const loss = lossIn(text, new Date(timeMs));
        if (loss !== undefined) this.#remarks.add(loss, name, `${quoted(text)} ${loss}`);
        return timeMs;
      }
      throw new Error(`${quoted(text)} is no time since 1970, as a date or in milliseconds`);
    } catch (cause) {
      throw new BadLine(`${name}: ${messageOf(cause)}`, { cause });
    }
  }

  async #recordOf(envelope: Envelope, value: unknown): Promise<CarriedRecord> {
    if (value === null) return { ...envelope, value };
    const codec = this.#topic.value;
    if (codec.format?.serde === 'json')
      return { ...envelope, value: utf8Encode(stringifyExactly(value)) };
    if (typeof value === 'string') wholeCharacters('the value', value);
    try {
      return { ...envelope, value: await codec.encode(asReadersGetIt(value, this.#remarks)) };
    } catch (cause) {
      throw new BadLine(messageOf(cause), { cause });
    }
  }
}

/** A key, a room, an author or a time. Null if it is empty. */
function textIn(fields: Fields, name: string): string | null {
  const value = unwrapped(fields.get(name));
  if (value === undefined) throw new BadLine(`there is no field ${quoted(name)}`);
  if (value === null || value === '') return null;
  if (value instanceof ExactNumber) return value.digits;
  if (typeof value === 'number') return String(value);
  if (typeof value !== 'string') throw new BadLine(`${name}: expected a text or a number`);
  if (value.trim() !== value) throw new BadLine(`${name}: ${quoted(value)} has a space at an end`);
  return wholeCharacters(name, value);
}
