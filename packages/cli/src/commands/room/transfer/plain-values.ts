/** Makes records of the rows of CSV and of plain JSON values, by the options of the command. */
import { ExactNumber, stringifyExactly } from '@odradek/client/filter';
import { messageOf } from '@odradek/ports/errors';
import { utf8Encode } from '@odradek/protocol';
import type { AnyTopic } from '@odradek/rooms/app';
import { fieldsOfSchema, type CarriedRecord } from '@odradek/rooms/operator';
import { isObject } from '../../../records/envelope.ts';
import { BadLine, quoted } from './bad-line.ts';
import { dateIn } from './dates.ts';
import type { ImportOptions } from './import-options.ts';
import { typedCells, typedFields } from './typed-cells.ts';

const USUAL_KEYS = ['id', 'key'];

type Fields = ReadonlyMap<string, unknown>;
type Envelope = Omit<CarriedRecord, 'value'>;

/** "Due date" in a header is the field `dueDate`. */
const loosely = (name: string): string =>
  name
    .normalize('NFKC')
    .toLowerCase()
    .replace(/[\s_-]/g, '');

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

  constructor(topic: AnyTopic, needsKey: boolean, options: ImportOptions) {
    const { keyField, roomField, authorField, timeField, rename = {} } = options;
    this.#topic = topic;
    this.#options = options;
    this.#needsKey = needsKey;
    this.#declared = fieldsOfSchema(topic);
    this.#keys = keyField !== undefined ? [keyField] : needsKey ? USUAL_KEYS : [];
    this.#special = [roomField, authorField, timeField].filter((name) => name !== undefined);
    this.#renamed = new Map(Object.entries(rename));
    this.#unmet = new Set([...this.#renamed.keys(), ...(options.ignore ?? [])]);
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
    const unknown = named.filter(
      (name) => this.#isInValue(name, key) && this.#declared?.includes(name) === false,
    );
    if (unknown.length === 0) return names;
    throw new BadLine(
      `the schema does not have ${unknown.map(quoted).join(', ')}, but ${[...new Set(this.#declared)].join(', ')}: pass --rename OLD=NEW or --ignore FIELD`,
    );
  }

  async recordOfCells(cells: ReadonlyMap<string, string>): Promise<CarriedRecord> {
    const [envelope, fields] = this.#split(cells);
    return this.#recordOf(
      envelope,
      await typedCells(fields, this.#topic.value.schema, this.#options),
    );
  }

  /** Takes a result of `parseExactly`. */
  async recordOfJson(json: unknown): Promise<CarriedRecord> {
    if (!isObject(json)) return this.#recordOf(this.#split(new Map())[0], json);
    const given = Object.entries(json);
    const all = new Map(given.map(([name, value]) => [this.#renamed.get(name) ?? name, value]));
    if (this.#unmet.size > 0)
      for (const name of [...Object.keys(json), ...all.keys()]) this.#unmet.delete(name);
    if (all.size < given.length) throw new BadLine('--rename gives two fields the same name');
    const [envelope, fields] = this.#split(all);
    const { schema } = this.#topic.value;
    const value = Object.fromEntries(fields);
    return this.#recordOf(
      envelope,
      schema ? await typedFields(asReadersGetIt(value), schema, this.#options) : value,
    );
  }

  /** Call it after the last record. Throws if an option names a field that the file does not have. */
  checkOptionsUsed(): void {
    const [name] = this.#unmet;
    if (name !== undefined)
      throw new Error(`--rename or --ignore names ${quoted(name)}, which the file does not have`);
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
    const key = this.#keys.find(has);
    if (key !== undefined || this.#keys.length === 0) return key;
    const advice = this.#needsKey ? ': name the field with the key in --key-field' : '';
    throw new BadLine(`there is no field ${this.#keys.map(quoted).join(' or ')}${advice}`);
  }

  #split<Value>(all: ReadonlyMap<string, Value>): [Envelope, Map<string, Value>] {
    const { room, roomField, authorField, timeField } = this.#options;
    const key = this.#keyAmong((name) => all.has(name));
    const required = (name: string): string => {
      const text = textIn(all, name);
      if (text === null) throw new BadLine(`${name}: it is empty`);
      return text;
    };
    const envelope: Envelope = {
      room: roomField === undefined ? room! : required(roomField),
      topic: this.#topic.name,
      key: key === undefined ? null : this.#needsKey ? required(key) : textIn(all, key),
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
      if (timeMs !== undefined && timeMs >= 0) return timeMs;
      throw new Error(`${quoted(text)} is no time since 1970, as a date or in milliseconds`);
    } catch (cause) {
      throw new BadLine(`${name}: ${messageOf(cause)}`, { cause });
    }
  }

  async #recordOf(envelope: Envelope, value: unknown): Promise<CarriedRecord> {
    if (value === null) return { ...envelope, value };
    const codec = this.#topic.value;
    const text = stringifyExactly(value);
    if (codec.format?.serde === 'json') return { ...envelope, value: utf8Encode(text) };
    try {
      return { ...envelope, value: await codec.encode(JSON.parse(text)) };
    } catch (cause) {
      throw new BadLine(messageOf(cause), { cause });
    }
  }
}

/** A schema gets JavaScript's numbers. Throws `BadLine` for an integer that these would round. */
function asReadersGetIt(value: object): Record<string, unknown> {
  const text = JSON.stringify(value, function (this: Record<string, unknown>, name, part) {
    const original = this[name];
    if (!(original instanceof ExactNumber)) return part as unknown;
    const number = Number(original.digits);
    if (Number.isFinite(number) && (Number.isSafeInteger(number) || /[.e]/i.test(original.digits)))
      return number;
    throw new BadLine(`${name}: ${original.digits} has more digits than a number can keep`);
  });
  return JSON.parse(text) as Record<string, unknown>;
}

/** A key, a room, an author or a time. Null if it is empty. */
function textIn(fields: Fields, name: string): string | null {
  const value = fields.get(name);
  if (value === undefined) throw new BadLine(`there is no field ${quoted(name)}`);
  if (value === null || value === '') return null;
  if (value instanceof ExactNumber) return value.digits;
  if (typeof value === 'number') return String(value);
  if (typeof value !== 'string') throw new BadLine(`${name}: expected a text or a number`);
  if (value.trim() !== value) throw new BadLine(`${name}: ${quoted(value)} has a space at an end`);
  return value;
}
