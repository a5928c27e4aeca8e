/**
 * Lets an application declare a topic: the TypeScript types of its keys and values, and their formats (such as JSON). A
 * declaration can also contain topic settings, which apply if the client creates the topic.
 */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { SchemaMismatch, asError } from '../errors/client-errors.ts';
import type { MaybePromise } from './maybe-promise.ts';
import { isSchema, validated } from './schema.ts';
import type { StandardSchema } from './schema.ts';
import { serdes } from './serde.ts';
import type { Serde, SerdeName } from './serde.ts';
import { storedForm } from './stored-form.ts';
import { checkSettings } from './topic-settings.ts';
import type { Keep, TopicSettings } from './topic-settings.ts';
import type { Versions } from './versions.ts';

/**
 * The format of keys or values:
 *
 * - 'bytes', 'string' or 'json',
 * - a serde of your own,
 * - a schema of zod, valibot, arktype or another library with Standard Schema: JSON that is checked when it is sent and
 *   received. You send the schema's input, and readers get its output,
 * - `{ serde, schema }`: for data that is not JSON. `serde` encodes and decodes it, and `schema` checks it.
 */
export type Format =
  | SerdeName
  // Any serde fits here. `SentAs` and `ReceivedAs` find out its types.
  | Serde<never, unknown>
  | StandardSchema
  | {
      readonly serde: SerdeName | Serde<never, unknown>;
      readonly schema: StandardSchema;
    };

type Named<Name> = Name extends 'bytes' ? Uint8Array : Name extends 'string' ? string : unknown;

/** The type of the values that may be sent in a format. */
export type SentAs<F> = F extends SerdeName
  ? Named<F>
  : F extends StandardSchema<infer In, unknown>
    ? In
    : F extends { readonly schema: StandardSchema<infer In, unknown> }
      ? In
      : F extends Serde<infer In, unknown>
        ? In
        : never;

/** The type of the values that are received in a format. */
export type ReceivedAs<F> = F extends SerdeName
  ? Named<F>
  : F extends StandardSchema<unknown, infer Out>
    ? Out
    : F extends { readonly schema: StandardSchema<unknown, infer Out> }
      ? Out
      : F extends Serde<never, infer Out>
        ? Out
        : never;

/** The formats of a topic, and how it is created if it is missing. */
export interface TopicOptions<
  K extends Format,
  V extends Format,
  T extends boolean | undefined,
  L extends Keep | undefined = Keep | undefined,
>
  extends TopicSettings, Versions {
  /**
   * The format of keys.
   *
   * @defaultValue 'string'
   */
  readonly key?: K;
  /**
   * The format of values.
   *
   * @defaultValue 'json'
   */
  readonly value?: V;
  readonly keep?: L;
  /**
   * Whether values may be null. In a compacted topic, a null value (a tombstone) deletes its key.
   *
   * @defaultValue true with `keep: 'latest'`, otherwise false
   */
  readonly tombstones?: T;
  /**
   * With 'fields', a collection of a room sends only the fields that were changed, and the server merges them into the
   * row. So two people can change different fields of one row. It needs `keep: 'latest'` and JSON objects as values.
   */
  readonly merge?: 'fields' | undefined;
  /** For the queries of rooms: by name, the fields by which an index orders the rows. */
  readonly indexes?: Readonly<Record<string, readonly string[]>>;
  /** In rooms: the fields that refer to files, such as `photo`, `images[]` or `cover.image`. */
  readonly files?: readonly string[];
}

/** `checkSettings` checks the counts and `keep`, and `defineApp` checks `merge`, `files` and `migrate`. */
export const TOPIC_OPTIONS: OptionTable<TopicOptions<Format, Format, undefined>> = {
  key: ['string', 'object', 'function'],
  value: ['string', 'object', 'function'],
  keep: 'any',
  partitions: 'any',
  tombstones: 'truthy',
  merge: 'any',
  indexes: 'record',
  files: 'any',
  version: 'number',
  migrate: 'any',
};

/** The options of `topic` when you pass type arguments instead of formats, as in `topic<string, Note>('notes')`. */
export interface TypedTopicOptions extends TopicSettings, Versions {
  /**
   * Whether values may be null. In a compacted topic, a null value (a tombstone) deletes its key.
   *
   * @defaultValue true with `keep: 'latest'`, otherwise false
   */
  readonly tombstones?: boolean;
  /**
   * With 'fields', a collection of a room sends only the fields that were changed, and the server merges them into the
   * row. So two people can change different fields of one row. It needs `keep: 'latest'` and JSON objects as values.
   */
  readonly merge?: 'fields' | undefined;
  /** For the queries of rooms: by name, the fields by which an index orders the rows. */
  readonly indexes?: Readonly<Record<string, readonly string[]>>;
  /** In rooms: the fields that refer to files, such as `photo`, `images[]` or `cover.image`. */
  readonly files?: readonly string[];
}

/** Converts keys or values between bytes and the types of the program. */
export interface Codec<In, Out> {
  /** A codec with a schema returns promises. If `atOnce` is true, it does so only if the schema is asynchronous. */
  encode(value: In, atOnce?: unknown): Promise<Uint8Array> | Uint8Array;
  decode(bytes: Uint8Array, atOnce?: unknown): Promise<Out> | Out;
  /** The built-in serde that makes the bytes, and whether a schema checks them. Undefined for a codec of your own. */
  readonly format?: { readonly serde: SerdeName | undefined; readonly hasSchema: boolean };
  /** The two steps of `decode`, for a reader that cannot wait for a promise. */
  readonly serde?: Pick<Serde<never, unknown>, 'deserialize'>;
  readonly schema?: StandardSchema | undefined;
}

/** A topic with the types and formats of its keys and values. `topic` creates one. */
export interface Topic<KIn = unknown, VIn = unknown, KOut = KIn, VOut = VIn>
  extends TopicSettings, Versions {
  readonly name: string;
  readonly key: Codec<KIn, KOut>;
  readonly value: Codec<VIn, VOut>;
  readonly tombstones: boolean;
  readonly merge?: 'fields' | undefined;
  readonly indexes?: Readonly<Record<string, readonly string[]>>;
  readonly files?: readonly string[];
  /** The options with which `topic` was called. */
  readonly options?: object;
  /** Whether the rows of a room are sets of uniquely named fields: `update` creates a missing row, and deletes an empty one. */
  readonly hasSets?: boolean;
  /** Says why no user may leave a room's row with this value, whatever the app's rules allow. */
  readonly problemOfRow?: (key: string, value: unknown, previous: unknown) => string | undefined;
}

type OrNull<V, T extends boolean | undefined, L extends Keep | undefined> = T extends true
  ? V | null
  : T extends false
    ? V
    : L extends 'latest'
      ? V | null
      : V;

/**
 * Describes a topic: its name, the formats of its keys and values, and which records it keeps. TypeScript then knows
 * the types of messages that are sent and received.
 *
 * `topic` only describes the topic, and does not create it on the broker. These calls create a topic if it is missing:
 *
 * - `send` and `consume`, if the option `mayCreateTopics` is set. The browser bus that `openBus` returns (see
 *   `odradek/bus`) sets this option for you.
 * - `publish`, which only the bus from `openBus` has. It stores a message in the browser, and sends it to the server
 *   when the server can be reached.
 *
 * Pass the description to these calls, not the name. Then the new topic has your settings `keep` and `partitions`, and
 * is created even if the broker's `auto.create.topics.enable` is off.
 *
 * An existing topic does not change. `Admin.topicDifferences` compares it with the description. Without `keep`, the
 * broker's settings apply: most brokers delete records after a week (`log.retention.hours`).
 *
 * @throws RangeError when `keep`, `partitions` or `version` is invalid
 *
 * @example
 * ```js
 * import { connect, topic } from 'odradek';
 *
 * const orders = topic('orders', { key: 'string', value: 'json' }); // or a schema of zod, valibot or arktype
 * const prices = topic('prices', { value: 'string', keep: 'latest' });
 *
 * const bus = await connect({ brokers: '127.0.0.1:9092', producer: { mayCreateTopics: true } });
 * await bus.send(orders, { key: '42', value: { item: 'two books' } });
 * await bus.send(prices, { key: 'book', value: '12.50' });
 * await bus.send(prices, { key: 'book', value: null }); // deletes the price
 * await bus.close();
 * ```
 */
export function topic<
  const K extends Format = 'string',
  const V extends Format = 'json',
  const T extends boolean | undefined = undefined,
  const L extends Keep | undefined = undefined,
>(
  name: string,
  options?: TopicOptions<K, V, T, L>,
): Topic<SentAs<K>, OrNull<SentAs<V>, T, L>, ReceivedAs<K>, OrNull<ReceivedAs<V>, T, L>>;
/**
 * Describes a topic by the types of its keys and values. Keys are strings, and values are JSON. The client does not
 * check the values. To check them, pass a schema.
 *
 * @example
 * ```ts
 * import { topic } from 'odradek';
 *
 * interface Note {
 *   text: string;
 *   done: boolean;
 * }
 * const notes = topic<string, Note>('notes', { keep: 'latest' }); // a null value deletes a note
 * const edits = topic<string, Note>('edits', { keep: 'forever' });
 * ```
 */
export function topic<K extends string, V>(
  name: string,
  options: TypedTopicOptions &
    ({ readonly tombstones: true } | { readonly keep: 'latest'; readonly tombstones?: undefined }),
): Topic<K, V | null>;
export function topic<K extends string, V>(name: string, options?: TypedTopicOptions): Topic<K, V>;
export function topic(
  name: string,
  options: TopicOptions<Format, Format, boolean | undefined> = {},
): Topic {
  checkOptions('topic', options, TOPIC_OPTIONS);
  const { keep, partitions, merge, version, migrate, tombstones = keep === 'latest' } = options;
  checkSettings(name, options);
  return {
    name,
    key: codecOf(options.key ?? 'string', `${name}'s key`),
    value: codecOf(options.value ?? 'json', `${name}'s value`),
    options,
    tombstones,
    keep,
    partitions,
    ...(merge && { merge }),
    ...(options.indexes && { indexes: options.indexes }),
    ...(options.files && { files: options.files }),
    ...((version ?? migrate) && { version, migrate }),
  };
}

function codecOf(format: Format, subject: string): Codec<unknown, unknown> {
  const schema = isSchema(format)
    ? format
    : typeof format === 'object' && 'schema' in format
      ? format.schema
      : undefined;
  const chosen = serdeOf(format);
  const serde = (typeof chosen === 'string' ? serdes[chosen] : chosen) as Serde<unknown>;
  const serialize = (value: unknown): Uint8Array =>
    withMismatch(subject, 'sent', () => serde.serialize(value));
  const deserialize = (bytes: Uint8Array): unknown =>
    withMismatch(subject, 'read', () => serde.deserialize(bytes));
  const validate = (value: unknown): unknown => validated(schema!, value, subject);
  const decode = (bytes: Uint8Array): unknown => validate(deserialize(bytes));
  const encode = (value: unknown) => storedForm(value, { validate, serialize, decode });
  return {
    encode: schema ? (value, atOnce) => called(encode, value, atOnce) : serialize,
    decode: schema ? (bytes, atOnce) => called(validate, deserialize(bytes), atOnce) : deserialize,
    serde,
    schema,
    format: {
      serde: typeof chosen === 'string' ? chosen : undefined,
      hasSchema: schema !== undefined,
    },
  };
}

const promised = async <T>(work: (value: unknown) => MaybePromise<T>, value: unknown): Promise<T> =>
  work(value);

/** `map` passes an index for `atOnce`. */
const called = <T>(
  work: (value: unknown) => MaybePromise<T>,
  value: unknown,
  atOnce: unknown,
): MaybePromise<T> => (atOnce === true ? work(value) : promised(work, value));

function serdeOf(format: Format): SerdeName | Serde<never, unknown> {
  if (typeof format === 'string') return format;
  if (isSchema(format)) return 'json';
  return 'schema' in format ? format.serde : format;
}

function withMismatch<T>(subject: string, done: string, work: () => T): T {
  try {
    return work();
  } catch (cause) {
    throw new SchemaMismatch(`${subject} cannot be ${done}: ${asError(cause).message}`, { cause });
  }
}
