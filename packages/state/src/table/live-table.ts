/**
 * Keeps an in-memory table up to date with a topic. The table has one row per key, taken from the latest record with
 * that key. When the application changes a row, this module writes the change to the topic.
 */
import type { Message, OutgoingMessage, Topic } from '@odradek/client';
import { LayeredTopic } from '../layered-topic.ts';
import type { RefusedChange } from '../refused-change.ts';
import { Snapshots } from '../snapshots.ts';
import { assertReadable } from '../state-bus.ts';
import type { StateBus } from '../state-bus.ts';
import type { TopicPosition } from '../topic-follower.ts';
import { PARTS, TableSnapshots } from './table-snapshots.ts';
import { Table } from './table.ts';
import type { RowChange, TableChange } from './table.ts';

/** How a topic stores the rows. Without a format, the value of a record is the row. */
export interface RowFormat<Row, Value = unknown> {
  /** Returns undefined for a record that is not a row. */
  readonly toRow: (message: Message<string, Value>) => Row | undefined;
  /**
   * Returns the value and headers of the record for a row. The collection adds the row's key. If the row is being
   * deleted, the collection replaces the value with null.
   */
  readonly toMessage: (row: Row) => Pick<OutgoingMessage<string, Value>, 'headers' | 'value'>;
}

export interface LiveTableOptions<Row> {
  readonly bus: StateBus | Promise<StateBus>;
  readonly topic: Topic<string, unknown>;
  readonly format: RowFormat<Row> | undefined;
  /** Snapshots of other versions are not used. */
  readonly version: string;
}

export interface LiveTableEvents<Row> {
  /** The table has the rows of a snapshot. Without a snapshot this is not called. */
  loaded(): void;
  changed(changes: readonly RowChange<Row>[]): void;
  /** The topic was read to its end. */
  ready(): void;
  refused(change: RefusedChange<string, Row>): void;
  invalid(error: unknown): void;
  /** The table cannot be used, because there is no bus. */
  failed(error: unknown): void;
}

export class LiveTable<Row> {
  readonly rows = new Table<Row>(PARTS);
  readonly #options: LiveTableOptions<Row>;
  readonly #events: LiveTableEvents<Row>;
  readonly #layers: Promise<LayeredTopic<string, unknown>>;
  #snapshots: Snapshots | undefined;
  #isClosed = false;

  constructor(options: LiveTableOptions<Row>, events: LiveTableEvents<Row>) {
    this.#options = options;
    this.#events = events;
    this.#layers = this.#open();
    this.#layers.catch((error: unknown) => events.failed(error));
  }

  /** Changes or deletes a row. Resolves when the change is stored, and visible in the table. */
  async write(key: string, row: Row, isDeletion: boolean): Promise<void> {
    const { format } = this.#options;
    const message = format?.toMessage(row) ?? { value: row };
    await (await this.#layers).write({ ...message, key, ...(isDeletion && { value: null }) });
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
    const { topic, version } = this.#options;
    const bus = await this.#options.bus;
    assertReadable(bus, topic.name);
    this.#snapshots = bus.name === undefined ? undefined : new Snapshots(bus.name);
    const stored =
      this.#snapshots &&
      new TableSnapshots({
        bus,
        topic: topic.name,
        version,
        snapshots: this.#snapshots,
        rows: rows.stored,
        position: (): TopicPosition | undefined => (this.#isClosed ? undefined : layers.position),
      });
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
            const change = this.#asChange(message);
            if (change === undefined) continue;
            rows.apply(change);
            stored?.changed(change.key);
          }
        },
        restarted() {
          rows.clearStored();
          stored?.restarted();
        },
        unsentAdded: ([local, message]) => {
          const change = this.#asChange(message);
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
          const change = this.#asChange({ ...refused, topic: topic.name, ...NOWHERE });
          if (change !== undefined) this.#events.refused({ ...refused, ...change });
        },
        invalid: (error) => this.#events.invalid(error),
      },
      from,
    );
    return layers;
  }

  /** Returns undefined for a record that is not a row. */
  #asChange({ key, ...message }: Message<string, unknown>): TableChange<Row> | undefined {
    if (key === null) return undefined;
    const { format } = this.#options;
    if (message.value === null) return { key, value: null };
    if (format === undefined) return { key, value: message.value as Row };
    try {
      const value = format.toRow({ ...message, key });
      return value === undefined ? undefined : { key, value };
    } catch (error) {
      this.#events.invalid(error);
      return undefined;
    }
  }
}

const NOWHERE = { partition: -1, offset: -1 };
