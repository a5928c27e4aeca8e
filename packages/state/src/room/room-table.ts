/** Reads the rows that a room has in a topic from the client's store, for a collection, and writes the application's changes. */
import type { RefusedWrite, RoomMessage, RoomWrite, Rows } from '@odradek/rooms/client';
import { fieldsOf } from '@odradek/rooms/records';
import type { LiveTableEvents } from '../table/live-table.ts';
import type { RowCodec, RowFormat } from '../table/row-codec.ts';
import { RoomTopic } from './room-topic.ts';
import type { Decoded, RoomTopicEvents, RoomTopicOptions } from './room-topic.ts';

export interface RoomTableOptions<Row> extends RoomTopicOptions {
  readonly codec: RowCodec<Row>;
  readonly format: RowFormat<Row> | undefined;
  /** Removes the properties of a row that the library reserves. */
  readonly withoutMarks: (row: Row) => Row;
  readonly isSameValue: (one: unknown, other: unknown) => boolean;
  /** By default, the store of all rows. */
  readonly storeFor?: ((source: RoomTopic) => RowStore) | undefined;
}

export interface Messages extends Iterable<readonly [string, Message]> {
  get(key: string): Message | undefined;
}

export interface RowStore extends Pick<
  Rows<Decoded>,
  'get' | 'getLoading' | 'isPending' | 'onChange'
> {
  getSnapshot(): { readonly rows: Messages };
}

interface Change<Row> {
  readonly key: string;
  readonly kind: 'insert' | 'update' | 'delete';
  readonly row: Row;
  /** The row that the application has edited. */
  readonly original: Row;
}

/** Puts an encoded change into the outbox. Undefined if there is nothing to send. */
type Send = () => Promise<RoomWrite> | undefined;

type Message = RoomMessage<Decoded>;

export class RoomTable<Row extends object> {
  readonly #options: RoomTableOptions<Row>;
  readonly #events: LiveTableEvents<Row> & RoomTopicEvents;
  readonly #source: RoomTopic;
  readonly #store: RowStore;
  readonly #unsubscribe: () => void;
  /** So `toRow` runs, and `onInvalid` is called, once for a record and not for each query. */
  readonly #converted = new WeakMap<Message, Row | undefined>();
  /** The snapshot of which the collection was told last. */
  #told: Messages = new Map();
  /** Resolves when the last change was handed to the room. A schema takes longer for some, but they keep their order. */
  #turn: Promise<unknown> = Promise.resolve();
  /** By key: resolves when the store shows the last change of the row. */
  readonly #storing = new Map<string, Promise<unknown>>();
  #isClosed = false;

  constructor(options: RoomTableOptions<Row>, events: LiveTableEvents<Row> & RoomTopicEvents) {
    const { topic } = options;
    if (topic.merge && (topic.merge !== 'fields' || topic.value.format?.serde !== 'json'))
      throw new RangeError(`${topic.name}: \`merge\` can only be 'fields', for rows in JSON`);
    this.#options = options;
    this.#events = events;
    const source = (this.#source = new RoomTopic(options, events));
    this.#store = options.storeFor?.(source) ?? source.room.rows(source.raw);
    this.#unsubscribe = this.#store.onChange((keys) => this.#changed(keys));
    source.onRefused(
      (write) => this.#refusedRow(write),
      (change) => events.refused(change),
    );
  }

  /**
   * Resolves when the browser has stored the change, and the store shows it. A client from `connect` stores nothing, so
   * there it waits for the server.
   */
  async write(key: string, row: Row, kind: Change<Row>['kind'], original: Row): Promise<void> {
    const change = { key, kind, row: this.#plain(row), original: this.#plain(original) };
    const write = await this.#stored(change);
    if (this.#options.bus.name !== undefined) return;
    const outcome = await write?.settled();
    if (outcome?.state === 'refused')
      throw Object.assign(new Error(outcome.reason), { errorName: outcome.errorName });
  }

  *entries(): Generator<readonly [string, Row]> {
    for (const [key, message] of this.#told) {
      const row = this.#rowOf(message);
      if (row !== undefined) yield [key, row];
    }
  }

  /** Unlike `isUnsent`, false if the row's pending updates do not apply to it. */
  showsUnsent(key: string): boolean {
    return this.#told.get(key)?.isPending ?? false;
  }

  isUnsent(key: string): boolean {
    return this.#store.isPending(key);
  }

  close(): void {
    this.#isClosed = true;
    this.#source.close();
    // An edit that still waits needs the store.
    void this.#turn.then(this.#unsubscribe);
  }

  /** A change that cannot be stored is reported as refused, too. */
  async #stored(change: Change<Row>): Promise<RoomWrite | undefined> {
    const { key, kind, row } = change;
    const earlier = kind === 'update' ? this.#storing.get(key) : undefined;
    const handed = this.#turn.then(async () => {
      await earlier;
      return { storing: (await this.#encode(change))() };
    });
    this.#turn = handed.catch(() => {});
    const stored = handed.then(({ storing }) => storing);
    const shown = stored.catch(() => {});
    this.#storing.set(key, shown);
    try {
      return await stored;
    } catch (cause) {
      const error: Error & { errorName?: string } =
        cause instanceof Error ? cause : new Error(String(cause));
      if (!this.#isClosed)
        this.#events.refused({
          ...{ id: this.#source.newId(), key, value: kind === 'delete' ? null : row },
          ...{ errorName: error.errorName ?? error.name, reason: error.message },
          ...{ headers: [], timestampMs: Date.now(), discard: async () => {} },
          resend: async () => void (await this.#stored(change)),
        });
      throw error;
    } finally {
      if (this.#storing.get(key) === shown) this.#storing.delete(key);
    }
  }

  async #encode(change: Change<Row>): Promise<Send> {
    const { key, kind, original } = change;
    const { codec, format, topic } = this.#options;
    const { room, raw } = this.#source;
    const messageOf = (row: Row): ReturnType<RowFormat<Row>['toMessage']> =>
      format?.toMessage(row) ?? { value: row };
    const message = kind === 'update' ? this.#store.get(key) : undefined;
    const known = this.#rowOf(message);
    const present = known && this.#plain(known);
    const text =
      present && (codec.textToKeep(message!.value.bytes, present) ?? JSON.stringify(present));
    const { headers, value } = messageOf(present ? this.#rebased(change, present) : change.row);
    if (kind === 'delete') return () => room.publish(raw, { key, headers, value: null });
    const bytes = await codec.encode(value, present && { row: present, text: () => text! });
    if (kind === 'insert' || !topic.merge)
      return () => room.publish(raw, { key, headers, value: bytes });
    if (Object.keys(headers ?? {}).length > 0)
      throw new RangeError(`${topic.name}: with \`merge\`, an update cannot have headers`);
    // If somebody has deleted the row meanwhile, the server refuses the fields.
    const before =
      text === undefined
        ? await codec.encode(messageOf(original).value, undefined)
        : new TextEncoder().encode(text);
    const fields = changedFields(fieldsOf(before), fieldsOf(bytes));
    return () =>
      fields.length === 0 ? undefined : room.update(raw, key, Object.fromEntries(fields) as object);
  }

  /** The library holds back the changes of others while a change waits. An edit must not undo them. */
  #rebased({ row, original }: Change<Row>, present: Row): Row {
    const [before, after, fields] = [original, row, present].map(
      (it) => new Map(Object.entries(it)),
    ) as [Map<string, unknown>, Map<string, unknown>, Map<string, unknown>];
    for (const name of before.keys()) if (!after.has(name)) fields.delete(name);
    for (const [name, value] of after)
      if (!this.#options.isSameValue(before.get(name), value)) fields.set(name, value);
    return Object.fromEntries(fields) as Row;
  }

  #changed(keys: readonly string[]): void {
    if (this.#isClosed) return;
    const earlier = this.#told;
    this.#told = this.#store.getSnapshot().rows;
    const changes = keys.map((key) => {
      const [was, is] = [earlier.get(key), this.#told.get(key)];
      const before = this.#rowOf(was);
      // A confirmed row keeps its object, because an application may compare objects.
      if (was?.isPending && is && this.#options.isSameValue(before, this.#rowOf(is)))
        this.#converted.set(is, before);
      return { key, before, after: this.#rowOf(is) };
    });
    if (changes.length > 0) this.#events.changed(changes);
    this.#source.tell(this.#store.getLoading());
  }

  #rowOf(message: Message | undefined): Row | undefined {
    if (message && !this.#converted.has(message))
      this.#converted.set(message, this.#convert(message));
    return message && this.#converted.get(message);
  }

  /** A record that is not a row removes the row, as a new reader would not see one either. */
  #convert(message: Omit<Message, 'id' | 'isPending'>): Row | undefined {
    const { format } = this.#options;
    const event = this.#source.eventOf(message);
    if (event?.value == null) return undefined;
    try {
      const read = format === undefined ? (event.value as Row) : format.toRow(event);
      // Another user must not be able to set the author, or the library's own properties.
      return read === undefined ? read : { ...this.#plain(read), $author: message.author };
    } catch (error) {
      return void this.#events.invalid(error);
    }
  }

  /** The row as it would have become. If there is none to merge the fields of an update into, only these fields. */
  async #refusedRow({ key, record, value: plain }: RefusedWrite): Promise<Row | null> {
    if (record.value === null || key === null) return null;
    const value = await this.#source.decodeWritten(record, this.#store.get(key)?.value.bytes);
    if (value === undefined || 'error' in value) return plain as Row;
    const row = this.#convert({ ...record, value, offset: -1, author: null });
    return row === undefined ? (plain as Row) : this.#plain(row);
  }

  #plain(row: Row): Row {
    const { $author: _, ...rest } = this.#options.withoutMarks(row) as Row & { $author?: unknown };
    return rest as Row;
  }
}

/** The JSON text of each field that differs. Undefined for a removed field. */
const changedFields = (
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): (readonly [string, string | undefined])[] =>
  [...new Set([...before.keys(), ...after.keys()])]
    .filter((name) => before.get(name) !== after.get(name))
    .map((name) => [name, after.get(name)]);
