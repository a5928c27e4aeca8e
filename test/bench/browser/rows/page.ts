/**
 * The web page for the benchmark in main.mjs. The page queries and updates a TanStack DB collection with many rows. It
 * stores the rows either in an Odradek topic or in a SQLite database in the browser. The SQLite variant uses TanStack
 * DB's own persistence layer.
 */
import { openBus } from '@odradek/web/bus';
import { topicCollection } from '@odradek/state/tanstack-db';
import {
  createBrowserWASQLitePersistence,
  openBrowserWASQLiteOPFSDatabase,
  persistedCollectionOptions,
} from '@tanstack/browser-db-sqlite-persistence';
import { BTreeIndex, createCollection, createLiveQueryCollection, eq } from '@tanstack/db';
import type { Collection } from '@tanstack/db';

interface Row {
  id: string;
  text: string;
  isDone: boolean;
  atMs: number;
}
type Rows = Collection<Row, string>;

export interface Opened {
  /** Milliseconds from the start of the page until the storage is open. */
  readonly openMs: number;
  /** From the creation of the collection until the first query has its rows. */
  readonly queryMs: number;
  readonly found: number;
  /** From the change of a row until the query shows it. */
  readonly changeMs: number;
  /** Until the change is stored. */
  readonly storedMs: number;
}

const getKey = ({ id }: Row): string => id;
const rowOf = (n: number): Row => ({
  id: `note-${n}`,
  text: `the text of note ${n}`,
  isDone: n % 3 === 0,
  atMs: 1_700_000_000_000 + n,
});

const topicRows = async (): Promise<{
  rows: () => Rows;
  fill: (count: number) => Promise<void>;
}> => {
  const bus = await openBus({ name: 'rows' });
  return {
    rows: () =>
      createCollection(
        topicCollection({ bus, topic: 'rows', getKey, syncMode: 'on-demand' }),
      ) as unknown as Rows,
    async fill(count) {
      const collection = createCollection(topicCollection({ bus, topic: 'rows', getKey }));
      await collection.preload();
      for (let n = 0; n < count; n++) void bus.send('rows', { key: `note-${n}`, value: rowOf(n) });
      await bus.producer.flush();
      await until(() => collection.size === count);
      // The snapshot is stored when changes pause.
      await new Promise((resolve) => setTimeout(resolve, 5_000));
    },
  };
};

const sqliteRows = async (): Promise<{
  rows: () => Rows;
  fill: (count: number) => Promise<void>;
}> => {
  const database = await openBrowserWASQLiteOPFSDatabase({ databaseName: 'rows.sqlite' });
  const persistence = createBrowserWASQLitePersistence({ database });
  const rows = (): Rows =>
    createCollection(
      persistedCollectionOptions({
        id: 'rows',
        getKey,
        persistence,
        schemaVersion: 1,
        syncMode: 'on-demand',
        autoIndex: 'eager',
        defaultIndexType: BTreeIndex,
      }) as never,
    ) as unknown as Rows;
  return {
    rows,
    async fill(count) {
      const collection = rows();
      for (let n = 0; n < count; n += 1_000)
        await collection.insert(Array.from({ length: 1_000 }, (_, i) => rowOf(n + i))).isPersisted
          .promise;
    },
  };
};

const until = async (isTrue: () => boolean): Promise<void> => {
  while (!isTrue()) await new Promise((resolve) => setTimeout(resolve, 20));
};
const sides = { topic: topicRows, sqlite: sqliteRows };

async function open(side: keyof typeof sides): Promise<Opened> {
  const { rows } = await sides[side]();
  const openMs = performance.now();
  const collection = rows();
  const latest = createLiveQueryCollection({
    startSync: true,
    query: (q) =>
      q
        .from({ row: collection })
        .where(({ row }) => eq(row.isDone, false))
        .orderBy(({ row }) => row.atMs, 'desc')
        .limit(50),
  });
  await latest.preload();
  const queryMs = performance.now() - openMs;
  const [first] = latest.toArray;
  const beganMs = performance.now();
  const changed = new Promise<number>((resolve) =>
    latest.subscribeChanges(() => resolve(performance.now() - beganMs)),
  );
  const change = collection.update(first!.id, (draft) => void (draft.text = String(beganMs)));
  const changeMs = await changed;
  await change.isPersisted.promise;
  // The memory is measured afterwards.
  Object.assign(globalThis, { kept: [collection, latest] });
  return { openMs, queryMs, found: latest.size, changeMs, storedMs: performance.now() - beganMs };
}

Object.assign(globalThis, {
  fill: async (side: keyof typeof sides, count: number) => (await sides[side]()).fill(count),
  open,
});
