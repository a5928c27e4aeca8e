/**
 * Stores snapshots of the state that a web page has computed from a topic: the rows of a table, or the value of a view
 * (for example a sum). The snapshots are kept in the browser's IndexedDB, so that the page need not read the whole
 * topic again on each visit.
 */
import { openDB } from 'idb';
import type { Topic } from '@odradek/client';
import type { DBSchema, IDBPDatabase, IDBPTransaction } from 'idb';
import type { StateBus } from './state-bus.ts';
import type { TopicPosition } from './topic-follower.ts';

/** Increases when the format changes. Snapshots in another format are ignored. */
const FORMAT = 2;
/** Older snapshots are deleted. They usually belong to earlier versions of the application. */
const MAX_AGE_MS = 30 * 24 * 60 * 60 * 1000;

/** If the site's data is cleared during a transaction, Chromium may never answer. */
const ANSWER_MS = 20_000;

/** In a worker: the end of the last transaction. */
let lastEnd: Promise<void> | undefined;

export interface SnapshotInfo {
  readonly position: TopicPosition;
  /** When the snapshot was stored, in milliseconds since 1970. */
  readonly atMs: number;
  /** For how long the snapshot can be used. Undefined if there is no limit. */
  readonly validMs?: number;
}

export interface Snapshot extends SnapshotInfo {
  readonly parts: readonly unknown[];
}

interface Schema extends DBSchema {
  info: { key: string; value: SnapshotInfo & { readonly format: number } };
  parts: { key: [id: string, part: number]; value: unknown };
}

/**
 * A snapshot consists of parts. A change of a large table writes only the parts that it concerns. Several tabs may
 * store snapshots of the same state. A snapshot replaces only older ones.
 */
export class Snapshots {
  readonly #db: Promise<IDBPDatabase<Schema>>;
  #lastBegun: Promise<unknown> | undefined;

  /** Undefined for a bus that stores nothing in the browser. */
  static of({ name, storageName = name }: StateBus): Snapshots | undefined {
    return storageName === undefined ? undefined : new Snapshots(storageName);
  }

  constructor(name: string) {
    this.#db = openDB<Schema>(`odradek.state/${name}`, 1, {
      upgrade(db) {
        db.createObjectStore('info');
        db.createObjectStore('parts');
      },
      // The user signs out, or another version of the page needs another format.
      blocking: (_, __, event) => (event.target as IDBDatabase).close(),
    });
    this.#db.catch(() => {});
  }

  /**
   * Returns undefined if there is no snapshot, if it has a different storage format, or if the browser refuses to read
   * it. The page then computes its state from the topic again. It does the same if the snapshot is damaged or belongs
   * to a different version of the view.
   */
  async load(id: string): Promise<Snapshot | undefined> {
    try {
      const transaction = await this.#begin('readonly');
      const [info, parts] = await inTime(
        Promise.all([
          transaction.objectStore('info').get(id),
          transaction.objectStore('parts').getAll(partsOf(id)),
        ]),
      );
      return info?.format === FORMAT ? { ...info, parts } : undefined;
    } catch {
      return undefined;
    }
  }

  /**
   * Stores the changed parts, unless a newer snapshot is there. `parts` must have all parts that have changed since
   * `since`, the last snapshot that the caller has loaded or stored. Returns false if this is not enough, because the
   * stored snapshot is older. Then pass all parts. Set `isReplacement` if the state was computed again.
   */
  async save(
    id: string,
    info: SnapshotInfo,
    parts: ReadonlyMap<number, unknown>,
    since: TopicPosition | undefined,
    isReplacement = false,
  ): Promise<boolean> {
    const transaction = await this.#begin('readwrite');
    const stores = {
      info: transaction.objectStore('info'),
      parts: transaction.objectStore('parts'),
    };
    const stored = await inTime(stores.info.get(id));
    const isOwnKind =
      stored?.format === FORMAT && stored.position.topicId === info.position.topicId;
    // After a truncation of the log, a snapshot with higher offsets is the older one.
    if (isOwnKind && !isReplacement && !isBehind(stored.position, info.position)) return true;
    if (since !== undefined && (!isOwnKind || isBehind(stored.position, since))) return false;
    if (since === undefined) void stores.parts.delete(partsOf(id));
    for (const [part, value] of parts) void stores.parts.put(value, [id, part]);
    void stores.info.put({ ...info, format: FORMAT }, id);
    const [ids, infos] = await inTime(
      Promise.all([stores.info.getAllKeys(), stores.info.getAll()]),
    );
    for (const [at, { atMs }] of infos.entries())
      if (atMs < info.atMs - MAX_AGE_MS) {
        void stores.info.delete(ids[at]!);
        void stores.parts.delete(partsOf(ids[at]!));
      }
    await inTime(transaction.done);
    return true;
  }

  async close(): Promise<void> {
    await this.#lastBegun?.catch(() => {});
    await inTime(this.#db.then((db) => db.close())).catch(() => {});
  }

  /** A worker has one transaction at a time. If it ended with two, WebKit could lock the database for good. */
  async #begin<Mode extends IDBTransactionMode>(
    mode: Mode,
  ): Promise<IDBPTransaction<Schema, ('info' | 'parts')[], Mode>> {
    const opened = inTime(this.#db);
    const begun = Promise.all([opened, lastEnd]).then(([db]) =>
      db.transaction(['info', 'parts'], mode),
    );
    if (!('document' in globalThis))
      lastEnd = Promise.allSettled([lastEnd, begun.then(({ done }) => inTime(done))]).then(
        () => {},
      );
    this.#lastBegun = begun;
    return begun;
  }
}

/**
 * Names the formats of a topic, as a part of a snapshot's id. Undefined if a schema or a serde of the application
 * decodes the records, because nobody can tell whether its code has changed since the snapshot was stored.
 */
export function formatsOf(
  ...codecs: readonly Topic<never, never, unknown, unknown>['key'][]
): string | undefined {
  const names = codecs.map(({ format }) =>
    format?.hasSchema === false ? format.serde : undefined,
  );
  return names.includes(undefined) ? undefined : names.join();
}

function inTime<T>(request: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error('IndexedDB does not answer')), ANSWER_MS);
    request.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

const partsOf = (id: string): IDBKeyRange => IDBKeyRange.bound([id], [id, []]);

const isBehind = (one: TopicPosition, other: TopicPosition): boolean =>
  other.partitions.some(
    ({ offset }, partition) => (one.partitions[partition]?.offset ?? 0) < offset,
  );
