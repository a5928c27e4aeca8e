/**
 * Keeps an in-memory table up to date with a topic. The table has one row per key, taken from the latest record with
 * that key. When the application changes a row, this module writes the change to the topic.
 */
import type { Topic } from '@odradek/client';
import { serdes } from '@odradek/client/serdes';
import { versionOf } from '@odradek/client/versions';
import type { Decoded } from '../decode.ts';
import { LayeredTopic, type Undecodable } from '../layered-topic.ts';
import type { RefusedChange } from '../refused-change.ts';
import { formatsOf, Snapshots } from '../snapshots.ts';
import { assertReadable } from '../state-bus.ts';
import type { StateBus } from '../state-bus.ts';
import type { TopicPosition } from '../topic-follower.ts';
import { RowCodec, type RowFormat } from './row-codec.ts';
import { PARTS, TableSnapshots } from './table-snapshots.ts';
import { Table } from './table.ts';
import type { RowChange, TableChange } from './table.ts';

export interface LiveTableOptions<Row> {
  readonly bus: StateBus | Promise<StateBus>;
  readonly topic: Topic<string, unknown>;
  readonly format: RowFormat<Row> | undefined;
  /** Removes the properties of a row that the application cannot write. An edit leaves them as they are. */
  readonly withoutMarks: (row: Row) => Row;
  /** The application's label for its way of decoding rows. Snapshots of other versions are not used. */
  readonly version: string | undefined;
}

export interface LiveTableEvents<Row> {
  /** The table has the rows of a snapshot. Without a snapshot this is not called. */
  loaded(): void;
  changed(changes: readonly RowChange<Row>[]): void;
  /** The topic was read to its end. */
  ready(): void;
  refused(change: RefusedChange<string, Row>): void;
  invalid(error: unknown): void;
  /** There is no bus, or the topic cannot be read. */
  failed(error: unknown): void;
}

export class LiveTable<Row> {
  readonly rows = new Table<Row>(PARTS);
  readonly #options: LiveTableOptions<Row>;
  readonly #events: LiveTableEvents<Row>;
  readonly #layers: Promise<LayeredTopic<string, unknown>>;
  readonly #codec: RowCodec<Row>;
  #snapshots: Snapshots | undefined;
  #isClosed = false;

  constructor(options: LiveTableOptions<Row>, events: LiveTableEvents<Row>) {
    this.#options = options;
    this.#events = events;
    this.#codec = new RowCodec(options.topic, options.format);
    this.#layers = this.#open();
    this.#layers.catch((error: unknown) => events.failed(error));
  }

  /** Resolves when the change is stored, and visible in the table. */
  async write(key: string, row: Row, kind: 'insert' | 'update' | 'delete'): Promise<void> {
    const message = this.#options.format?.toMessage(row) ?? { value: row };
    const layers = await this.#layers;
    if (kind === 'delete') return layers.write({ ...message, key, value: null });
    const before = kind === 'update' ? this.rows.get(key) : undefined;
    const text = this.rows.textOf(key);
    const edited =
      before === undefined
        ? undefined
        : { row: this.#options.withoutMarks(before), text: () => text ?? JSON.stringify(before) };
    return layers.write({ ...message, key }, () => this.#codec.encode(message.value, edited));
  }

  isUnsent(key: string): boolean {
    return this.rows.isUnsent(key);
  }

  close(): void {
    this.#isClosed = true;
    void this.#layers
      .then((layers) => layers.close())
      .catch(() => {})
      .finally(() => void this.#snapshots?.close());
  }

  async #open(): Promise<LayeredTopic<string, unknown>> {
    const { rows } = this;
    const { topic } = this.#options;
    const bus = await this.#options.bus;
    assertReadable(bus, topic.name);
    const stored = this.#snapshotsOn(bus, () => (this.#isClosed ? undefined : layers.position));
    const from = await stored?.load();
    if (from !== undefined && !this.#isClosed) {
      this.#events.loaded();
      // The queries that wait for the rows are answered before the work for the topic begins.
      await new Promise<void>((resolve) => void bus.cluster.host.clock.setTimeout(resolve, 0));
    }
    const layers: LayeredTopic<string, unknown> = new LayeredTopic<string, unknown>(
      bus,
      topic,
      {
        received: (messages) => {
          for (const message of messages) {
            const change =
              'error' in message ? this.#undecodable(message) : this.#asChange(message);
            if (change === undefined) continue;
            rows.apply(change);
            stored?.changed(change.key);
          }
        },
        restarted() {
          rows.clearStored();
          stored?.restarted();
        },
        unsentAdded: (local, decoded) => {
          const change = this.#asChange(decoded);
          if (change !== undefined) rows.addUnsent(local, change);
        },
        unsentRemoved(changes) {
          for (const [local, { key }] of changes) if (key !== null) rows.removeUnsent(local, key);
        },
        changed: () => {
          const changes = rows.takeChanges();
          if (changes.length > 0) this.#events.changed(changes);
        },
        ready: () => {
          stored?.caughtUp();
          this.#events.ready();
        },
        refused: (refused) => {
          const message = { ...refused, topic: topic.name, ...NOWHERE };
          const value = this.#asChange({ message, bytes: null })?.value ?? null;
          this.#events.refused({ ...refused, value });
        },
        invalid: (error) => this.#events.invalid(error),
        failed: (error) => this.#events.failed(error),
      },
      from,
    );
    return layers;
  }

  /** Undefined if the bus stores nothing, or if no snapshot could be trusted. */
  #snapshotsOn(
    bus: StateBus,
    position: () => TopicPosition | undefined,
  ): TableSnapshots<Row> | undefined {
    const { topic, format, version } = this.#options;
    const formats = formatsOf(topic.key, topic.value);
    const isTrusted = formats !== undefined || version !== undefined;
    // Texts do not depend on the schema.
    const hasTexts =
      format === undefined &&
      topic.value.format?.serde === 'json' &&
      formatsOf(topic.key) === 'string';
    this.#snapshots = isTrusted || hasTexts ? Snapshots.of(bus) : undefined;
    return (
      this.#snapshots &&
      new TableSnapshots({
        bus,
        topic: topic.name,
        version: `${formats ?? ''}/${version ?? String(format?.toRow ?? '')}${topic.version ? `/${topic.version}` : ''}`,
        snapshots: this.#snapshots,
        table: this.rows,
        applyText: isTrusted ? undefined : (key, text) => this.#applyText(key, text),
        position,
      })
    );
  }

  async #applyText(key: string, text: string): Promise<void> {
    try {
      const value = (await this.#options.topic.value.decode(serdes.string.serialize(text))) as Row;
      this.rows.apply({ key, value, text });
    } catch (error) {
      this.#events.invalid(error);
      this.rows.apply({ key, value: null, text });
    }
  }

  /**
   * Returns undefined for a record that is not a row. An invalid record removes the row, because compaction removes the
   * earlier record, and a new reader would not see the row either.
   */
  #asChange({ message, bytes }: Decoded<string, unknown>): TableChange<Row> | undefined {
    const { key } = message;
    if (key === null) return undefined;
    if (message.value === null) return { key, value: null };
    const { format } = this.#options;
    try {
      const value = format === undefined ? (message.value as Row) : format.toRow(message);
      if (value === undefined) return undefined;
      return {
        key,
        value,
        text: bytes === null ? undefined : this.#codec.textToKeep(bytes, value),
      };
    } catch (error) {
      this.#events.invalid(error);
      return { key, value: null };
    }
  }

  /** The text is kept, because a later version of the schema may accept it. */
  #undecodable({ record, error }: Undecodable): TableChange<Row> | undefined {
    this.#events.invalid(error);
    if (
      record.key === null ||
      record.value === null ||
      formatsOf(this.#options.topic.key) !== 'string'
    )
      return undefined;
    const text =
      this.#options.topic.value.format?.hasSchema === true &&
      versionOf(record) === (this.#options.topic.version ?? 1)
        ? serdes.string.deserialize(record.value)
        : undefined;
    return { key: serdes.string.deserialize(record.key), value: null, text };
  }
}

const NOWHERE = { partition: -1, offset: -1 };
