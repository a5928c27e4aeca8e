/**
 * Keeps a TanStack DB collection in sync with a topic. The latest record for each key becomes a row, and changes to the
 * rows are written back to the topic.
 */
import type { Topic } from '@odradek/client';
import { asError } from '@odradek/client/errors';
import { topic as describeTopic } from '@odradek/client/topic';
import { BTreeIndex } from '@tanstack/db';
import type {
  CollectionConfig,
  LoadSubsetOptions,
  PendingMutation,
  SyncConfig,
} from '@tanstack/db';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { callGuarded, guardedOption } from '../guarded.ts';
import type { RefusedChange } from '../refused-change.ts';
import { assertReadable } from '../state-bus.ts';
import type { RoomBus, StateBus } from '../state-bus.ts';
import { LiveTable, type LiveTableEvents } from '../table/live-table.ts';
import { openRoomTable, type RowTable } from '../table/open-room-table.ts';
import type { RowFormat } from '../table/row-codec.ts';
import type { RowChange } from '../table/table.ts';
import { Subsets } from './subsets.ts';

export interface TopicCollectionOptions<
  Row extends object,
  Key extends string | number,
  Value = Row,
> extends Partial<RowFormat<Row, Value>> {
  /**
   * The bus of the page, from `openBus`, or a client, from `connect`. With a promise the page need not wait until the
   * bus is open: `bus: openBus({ … })`.
   */
  readonly bus: StateBus | Promise<StateBus>;
  /**
   * The topic, or its name. The key of a record is the key of its row. By default, the value of the record is the row
   * as JSON. For another format, set the options `toRow` and `toMessage` (see `RowFormat`). A missing topic is created
   * with `keep: 'latest'`.
   */
  readonly topic: Topic<string, Value | null> | Topic<string, Value> | string;
  readonly getKey: (row: Row) => Key;
  /** The id of the collection. The default is the name of the topic. */
  readonly id?: string;
  /**
   * `eager` loads all rows into the collection. `on-demand` loads the rows that live queries need; use it for more than
   * a few thousand rows. In a room it asks the server for them, by key or through the topic's indexes.
   *
   * @defaultValue 'eager'
   */
  readonly syncMode?: 'eager' | 'on-demand';
  /**
   * The browser saves the rows for the next start, labelled with this version. If the saved rows have a different
   * version, the rows are read from the topic again. The default is the source text of `toRow`, so an edit of `toRow`
   * itself changes the version, but an edit of a function that it calls does not. If such an edit changes the rows that
   * `toRow` returns, set a new version yourself. If the topic has a schema and you set a version, change it whenever you
   * change the schema.
   */
  readonly version?: string;
  /**
   * Is called when the server has refused a change. The row then has its former state again. Until you call
   * `change.discard()` or `change.resend()`, it is called again for this change each time the application starts.
   */
  readonly onRefused?: (change: RefusedChange<string, Row>) => void;
  /**
   * Is called for a record that does not fit the topic, or for which `toRow` or `getKey` throws. The collection then has
   * no row with that key. Without this function, the first errors are written to the console.
   */
  readonly onInvalid?: (error: Error) => void;
}

/** The options of a collection of one room. Its default id is `TOPIC@ROOM`. */
export interface RoomCollectionOptions<
  Row extends object,
  Key extends string | number,
  Value = Row,
> extends Omit<TopicCollectionOptions<Row, Key, Value>, 'bus' | 'version'> {
  /** A bus or a client that is connected to a room server, or a promise of one. */
  readonly bus: RoomBus | Promise<RoomBus>;
  /** The name of the room. */
  readonly room: string;
}

const COLLECTION_OPTIONS: OptionTable<
  TopicCollectionOptions<object, string, unknown> | RoomCollectionOptions<object, string, unknown>
> = {
  bus: 'object',
  room: 'string',
  topic: ['string', 'object'],
  getKey: 'function',
  id: ['string', 'number'],
  syncMode: 'string',
  version: ['string', 'number'],
  onRefused: 'function',
  onInvalid: 'function',
  toRow: 'function',
  toMessage: 'function',
};

/** A row of a room. */
export type RoomRow<Row> = Row & {
  /** The id of the user who has written the row last, verified by the server. It cannot be written. */
  readonly $author?: string | null;
};

/** The functions in `collection.utils`. */
export interface TopicCollectionUtils {
  /** Returns true while the row has changes that have not reached the server. It also works for deleted rows. */
  readonly isUnsent: (key: string | number) => boolean;
  [name: string]: (...args: never[]) => unknown;
}

/** What `createCollection` accepts. */
export type TopicCollectionConfig<
  Row extends object,
  Key extends string | number,
> = CollectionConfig<Row, Key, never, TopicCollectionUtils> & {
  readonly utils: TopicCollectionUtils;
};

type SyncParameters<Row extends object, Key extends string | number> = Parameters<
  SyncConfig<Row, Key>['sync']
>[0];

/**
 * Returns the options with which TanStack DB's `createCollection` creates a collection that is stored in a topic. The
 * latest record of each key is a row of the collection, and a tombstone deletes the row. Changes of the collection are
 * written to the topic.
 *
 * On a bus with a server, the browser needs its own copy of the topic, so list the topic in the `mirror` option of
 * `openBus`. Changes are then visible at once in all tabs of the browser, also offline and after a reload, and are sent
 * when the server can be reached. When two people change the same row, the record that comes later in the topic wins.
 * If the server refuses a change, the row gets its former state back, and `onRefused` is called.
 *
 * A transaction of the collection is complete (`isPersisted`) when the browser has stored its changes. A row's property
 * `$hasPendingWrites` is true until all changes to that row have reached the server. Queries can use this property.
 *
 * @throws RangeError when the bus has a server, and the topic is not in the `mirror` option of `openBus`, or when the
 * topic has `merge`, which needs a room
 *
 * @example
 * ```ts
 * import { createCollection } from '@tanstack/db';
 * import { openBus } from 'odradek/bus';
 * import { topicCollection } from 'odradek/tanstack-db';
 *
 * interface Note {
 *   id: string;
 *   text: string;
 * }
 * const bus = await openBus({ name: 'notes', upstream: '127.0.0.1:9094', mirror: ['notes'] });
 * const getKey = (note: Note) => note.id;
 * const notes = createCollection(topicCollection({ bus, topic: 'notes', getKey }));
 *
 * notes.insert({ id: '1', text: 'works on a plane' });
 * console.log(await notes.toArrayWhenReady());
 * ```
 */
export function topicCollection<
  Row extends object,
  Key extends string | number = string,
  Value = Row,
>(options: TopicCollectionOptions<Row, Key, Value>): TopicCollectionConfig<Row, Key>;
/**
 * Returns the options of a collection with the rows that one room has in a topic. With `merge: 'fields'` on the topic, an
 * update sends only the changed fields. The collection loses its rows when the user's right to read the room ends.
 */
export function topicCollection<
  Row extends object,
  Key extends string | number = string,
  Value = Row,
>(options: RoomCollectionOptions<Row, Key, Value>): TopicCollectionConfig<RoomRow<Row>, Key>;
export function topicCollection<Row extends object, Key extends string | number, Value>(
  given: TopicCollectionOptions<Row, Key, Value> | RoomCollectionOptions<Row, Key, Value>,
): TopicCollectionConfig<Row, Key> {
  checkOptions('topicCollection', given, COLLECTION_OPTIONS);
  const options = given as TopicCollectionOptions<Row, Key, Value>;
  const { bus, getKey, syncMode = 'eager' } = options;
  const topic = asTableTopic(options.topic);
  if (!('room' in given)) {
    if (topic.merge) throw new RangeError(`${topic.name} has \`merge\`, which needs a \`room\``);
    if (!(bus instanceof Promise)) assertReadable(bus, topic.name);
  }
  const format = formatOf(options);
  let table: RowTable<Row> | undefined;
  const write = async (mutations: readonly PendingMutation<Row>[]) => {
    if (table === undefined) throw new Error('the collection is not open: it has no subscriber');
    const changes = mutations.map(({ key, modified, type, original }) =>
      table!.write(String(key), withoutMarks(modified), type, original as Row),
    );
    await Promise.all(changes);
  };
  return {
    id: options.id ?? ('room' in given ? `${topic.name}@${given.room}` : topic.name),
    getKey,
    syncMode,
    // Without an index, a query with a limit loads all rows that fit its condition, and a join searches all rows.
    autoIndex: 'eager',
    defaultIndexType: BTreeIndex,
    utils: { isUnsent: (key) => table?.isUnsent(String(key)) ?? false },
    onInsert: ({ transaction }) => write(transaction.mutations),
    onUpdate: ({ transaction }) => write(transaction.mutations),
    onDelete: ({ transaction }) => write(transaction.mutations),
    sync: {
      rowUpdateMode: 'full',
      sync(parameters) {
        const source = new CollectionSource(options, format, topic, parameters);
        table = source.table;
        const cleanup = (): void => {
          source.table.close();
          if (table === source.table) table = undefined;
        };
        return syncMode === 'eager'
          ? { cleanup }
          : {
              cleanup,
              loadSubset: (subset) => source.load(subset),
              unloadSubset: (subset) => source.unload(subset),
            };
      },
    },
  };
}

type SourceOptions<Row extends object, Key extends string | number> = Omit<
  TopicCollectionOptions<Row, Key>,
  'topic' | keyof RowFormat<Row>
>;

/** Writes the rows of a table into a collection. */
class CollectionSource<Row extends object, Key extends string | number> {
  readonly #subsets = new Subsets<Row>();
  readonly table: RowTable<Row>;
  readonly #options: SourceOptions<Row, Key>;
  readonly #parameters: SyncParameters<Row, Key>;
  /** The rows in the collection, by the key of their records. */
  readonly #loaded = new Map<string, Key>();
  /** Resolves when the table can answer queries. */
  readonly #hasRows: Promise<void>;
  readonly #invalid: (error: Error) => void;

  constructor(
    options: SourceOptions<Row, Key>,
    format: RowFormat<Row> | undefined,
    topic: Topic<string, unknown>,
    parameters: SyncParameters<Row, Key>,
  ) {
    this.#options = options;
    this.#parameters = parameters;
    let resolveRows!: () => void;
    this.#hasRows = new Promise((resolve) => (resolveRows = resolve));
    this.#invalid = guardedOption(
      'onInvalid',
      options.onInvalid,
      `a record of ${topic.name} is not a row`,
    );
    const { bus, version, getKey, syncMode } = options;
    const guarded = (call: () => unknown): void =>
      callGuarded(`a subscriber of the collection of ${topic.name}`, call);
    const events: LiveTableEvents<Row> = {
      loaded: () => {
        if (options.syncMode !== 'on-demand')
          guarded(() => this.#write([...this.table.rows.entries()]));
        resolveRows();
      },
      changed: (changes) => guarded(() => this.#changed(changes)),
      ready: () => {
        resolveRows();
        guarded(() => parameters.markReady());
      },
      refused: guardedOption(
        'onRefused',
        options.onRefused,
        `a change of ${topic.name} was refused`,
      ),
      invalid: (error) => this.#invalid(asError(error)),
      failed: (error) => {
        resolveRows();
        if (parameters.collection.status !== 'error') guarded(() => parameters.markError(error));
      },
    };
    const table = { bus, topic, format, version, withoutMarks: withoutMarks<Row> };
    this.table =
      'room' in options
        ? openRoomTable(
            {
              ...table,
              bus: bus as unknown as RoomBus,
              room: options.room as string,
              getKey,
              isOnDemand: syncMode === 'on-demand',
            },
            events,
          )
        : new LiveTable(table, events);
  }

  /** Loads the rows that a query needs. */
  async load(subset: LoadSubsetOptions): Promise<void> {
    const isNeeded = await (this.table.need?.(subset) ?? this.#hasRows);
    if (isNeeded === false || subset.signal?.aborted === true) return;
    const entries = this.#subsets.add(subset, this.table.rows.sources());
    await this.#write(entries.filter(([key]) => !this.#loaded.has(key)));
  }

  unload(subset: LoadSubsetOptions): void {
    this.#subsets.remove(subset);
    this.table.release?.(subset);
  }

  #write(entries: readonly (readonly [string, Row])[]): true | Promise<void> {
    return this.#commit(entries.map(([key, after]) => ({ key, before: undefined, after })));
  }

  #changed(changes: readonly RowChange<Row>[]): true | Promise<void> {
    const isNeeded = ({ key, after }: RowChange<Row>): boolean =>
      this.#options.syncMode !== 'on-demand' ||
      this.#loaded.has(key) ||
      (after !== undefined && this.#subsets.isNeeded(after));
    return this.#commit(changes.filter(isNeeded));
  }

  #commit(changes: readonly RowChange<Row>[]): true | Promise<void> {
    if (changes.length === 0) return true;
    const { begin, write, commit } = this.#parameters;
    begin();
    for (const { key, after } of changes) {
      const loaded = this.#loaded.get(key);
      const own = after === undefined ? undefined : this.#keyOf(after, key);
      if (after === undefined || own === undefined) {
        if (loaded !== undefined) write({ type: 'delete', key: loaded });
        this.#loaded.delete(key);
        continue;
      }
      const value = this.table.rows.isUnsent(key) ? { ...after, ...UNSENT } : after;
      write({ type: loaded === undefined ? 'insert' : 'update', value });
      this.#loaded.set(key, own);
    }
    return commit();
  }

  /** Undefined if the row does not have the key of its record. */
  #keyOf(row: Row, key: string): Key | undefined {
    try {
      const own = this.#options.getKey(row);
      if (String(own) === key) return own;
      throw new RangeError(`the record with the key ${key} has a row with the key ${own}`);
    } catch (error) {
      this.#invalid(asError(error));
      return undefined;
    }
  }
}

/**
 * The library adds these properties to a row, unless it has them. It has them while its changes wait in the outbox: the
 * library itself only knows whether the browser has stored them. The first one is the older name of the second one.
 */
const UNSENT = { $synced: false, $hasPendingWrites: true };

/** The library's own properties. They do not belong in a record. */
const MARKS: ReadonlySet<string> = new Set([
  ...Object.keys(UNSENT),
  '$origin',
  '$key',
  '$collectionId',
]);

const withoutMarks = <Row extends object>(row: Row): Row =>
  Object.fromEntries(Object.entries(row).filter(([name]) => !MARKS.has(name))) as Row;

function formatOf<Row, Value>({
  toRow,
  toMessage,
}: Partial<RowFormat<Row, Value>>): RowFormat<Row> | undefined {
  if (toRow === undefined && toMessage === undefined) return undefined;
  if (toRow === undefined || toMessage === undefined)
    throw new RangeError('`toRow` and `toMessage` belong together: pass both or neither');
  return { toRow, toMessage } as RowFormat<Row>;
}

function asTableTopic<Value>(
  topic: Topic<string, Value | null> | Topic<string, Value> | string,
): Topic<string, unknown> {
  if (typeof topic === 'string') return describeTopic<string, unknown>(topic, { keep: 'latest' });
  const { keep = 'latest' } = topic;
  return { ...(topic as Topic<string, unknown>), keep, tombstones: true };
}
