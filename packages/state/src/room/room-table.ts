/** Keeps a table up to date with the rows that a room has in a topic, and writes the application's changes. */
import type { RefusedWrite, RoomMessage, RoomWrite, Rows } from '@odradek/rooms/client';
import { fieldsOf } from '@odradek/rooms/records';
import type { LiveTableEvents } from '../table/live-table.ts';
import type { RowCodec, RowFormat } from '../table/row-codec.ts';
import type { Table, TableChange } from '../table/table.ts';
import { RoomTopic } from './room-topic.ts';
import type { Decoded, RoomTopicEvents, RoomTopicOptions } from './room-topic.ts';

export interface RoomTableOptions<Row> extends RoomTopicOptions {
  readonly rows: Table<Row>;
  readonly codec: RowCodec<Row>;
  readonly format: RowFormat<Row> | undefined;
  /** Removes the properties of a row that the library reserves. */
  readonly withoutMarks: (row: Row) => Row;
  readonly isSameValue: (one: unknown, other: unknown) => boolean;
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

/** The room's client has merged all pending writes of a row, so the table has one unsent change at most. */
const PENDING = 0;

export class RoomTable<Row extends object> {
  readonly #options: RoomTableOptions<Row>;
  readonly #events: LiveTableEvents<Row> & RoomTopicEvents;
  readonly #source: RoomTopic;
  readonly #store: Rows<Decoded>;
  readonly #unsubscribe: () => void;
  /** Resolves when the last change was handed to the room. A schema takes longer for some, but they keep their order. */
  #turn: Promise<unknown> = Promise.resolve();
  /** By key: resolves when the table shows the last change of the row. */
  readonly #storing = new Map<string, Promise<unknown>>();
  #isClosed = false;

  constructor(options: RoomTableOptions<Row>, events: LiveTableEvents<Row> & RoomTopicEvents) {
    const { topic } = options;
    if (topic.merge && (topic.merge !== 'fields' || topic.value.format?.serde !== 'json'))
      throw new RangeError(`${topic.name}: \`merge\` can only be 'fields', for rows in JSON`);
    this.#options = options;
    this.#events = events;
    const source = (this.#source = new RoomTopic(options, events));
    this.#store = source.room.rows(source.raw);
    this.#unsubscribe = this.#store.onChange((keys) => this.#changed(keys));
    source.onRefused(
      (write) => this.#refusedRow(write),
      (change) => events.refused(change),
    );
  }

  /**
   * Resolves when the browser has stored the change, and the table shows it. A client from `connect` stores nothing, so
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

  isUnsent(key: string): boolean {
    return this.#store.isPending(key);
  }

  close(): void {
    this.#isClosed = true;
    this.#source.close();
    // An edit that still waits needs the table.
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
    const { rows, codec, format, topic } = this.#options;
    const { room, raw } = this.#source;
    const messageOf = (row: Row): ReturnType<RowFormat<Row>['toMessage']> =>
      format?.toMessage(row) ?? { value: row };
    const known = kind === 'update' ? rows.get(key) : undefined;
    const present = known && this.#plain(known);
    const text = present && (rows.textOf(key) ?? JSON.stringify(present));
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
    const { rows } = this.#options;
    for (const key of keys) {
      const message = this.#store.get(key);
      const change = message === undefined ? { key, value: null } : this.#asChange(key, message);
      if (message?.isPending) rows.addUnsent(PENDING, change);
      else {
        rows.apply(change);
        rows.removeUnsent(PENDING, key);
      }
    }
    const changes = rows.takeChanges();
    if (this.#isClosed) return;
    if (changes.length > 0) this.#events.changed(changes);
    this.#source.tell(this.#store.getLoading());
  }

  /** A record that is not a row removes the row, as a new reader would not see one either. */
  #asChange(
    key: string,
    message: Omit<RoomMessage<Decoded>, 'id' | 'isPending'>,
  ): TableChange<Row> {
    const { format, codec } = this.#options;
    const event = this.#source.eventOf(message);
    try {
      if (event?.value == null) return { key, value: null };
      const read = format === undefined ? (event.value as Row) : format.toRow(event);
      if (read === undefined) return { key, value: null };
      // Another user must not be able to set the author, or the library's own properties.
      const row = this.#plain(read);
      const text = codec.textToKeep(message.value.bytes, row);
      return { key, value: { ...row, $author: message.author }, text };
    } catch (error) {
      this.#events.invalid(error);
      return { key, value: null };
    }
  }

  /** The row as it would have become. If there is none to merge the fields of an update into, only these fields. */
  async #refusedRow({ key, record, value: plain }: RefusedWrite): Promise<Row | null> {
    if (record.value === null || key === null) return null;
    const value = await this.#source.decodeWritten(record, this.#store.get(key)?.value.bytes);
    if (value === undefined || 'error' in value) return plain as Row;
    const row = this.#asChange(key, { ...record, value, offset: -1, author: null }).value;
    return row === null ? (plain as Row) : this.#plain(row);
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
