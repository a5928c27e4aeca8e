/** What each `BlobStore` must do. The tests need no test runner, so they also run in a worker and on an app's own store. */
import type { BlobInfo, BlobStore, ByteRange } from '@odradek/ports';
import { copyOf } from './chunks.ts';

/** One test of `blobStoreContract`. */
export interface BlobStoreTest {
  readonly name: string;
  /** Takes an empty store. Rejects if it breaks the contract. */
  run(store: BlobStore): Promise<void>;
}

const bytes = (...values: number[]): Uint8Array[] => [Uint8Array.from(values)];

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}

async function read(
  store: BlobStore,
  key: string,
  range?: ByteRange,
): Promise<Uint8Array | undefined> {
  const body = await store.get(key, range);
  return body && copyOf(await all(body));
}

const keysIn = async (store: BlobStore, prefix = ''): Promise<string[]> =>
  (await all(store.list(prefix))).map(({ key }) => key);

function same(found: unknown, expected: unknown): void {
  const text = JSON.stringify(found instanceof Uint8Array ? [...found] : found);
  if (text !== JSON.stringify(expected))
    throw new Error(`expected ${JSON.stringify(expected)}, but got ${text}`);
}

/** The tests for a `BlobStore` of your own. */
export const blobStoreContract: readonly BlobStoreTest[] = [
  {
    name: 'tells an empty object from a missing one',
    async run(store) {
      await store.put('a/empty', []);
      same(await read(store, 'a/empty'), []);
      same(await read(store, 'a/missing'), undefined);
      same(await read(store, 'b/missing', { start: 0, end: 1 }), undefined);
      same(await read(store, 'b/missing', { start: 0, end: 0 }), undefined);
    },
  },
  {
    name: 'joins many chunks to an object of several MiB',
    async run(store) {
      const whole = new Uint8Array(1500 * 3001);
      for (let at = 0; at < whole.length; at++) whole[at] = at % 251;
      const chunks = Array.from({ length: 1500 }, (_, at) =>
        whole.subarray(at * 3001, (at + 1) * 3001),
      );
      await store.put('large', [new Uint8Array(0), ...chunks]);
      for await (const chunk of (await store.get('large'))!) if (chunk.length > 0) break;
      const found = (await read(store, 'large'))!;
      same(found.length, whole.length);
      same(
        found.findIndex((byte, at) => byte !== whole[at]),
        -1,
      );
    },
  },
  {
    name: 'shares no memory with its caller',
    async run(store) {
      const chunk = Uint8Array.of(9, 1, 2, 9).subarray(1, 3);
      await store.put('a', [chunk]);
      chunk.fill(0);
      for await (const own of (await store.get('a'))!) own.fill(0);
      same(await read(store, 'a'), [1, 2]);
    },
  },
  {
    name: 'reads ranges, and ends them with the object',
    async run(store) {
      const values = [1, 2, 3, 4];
      await store.put('a', bytes(...values));
      for (const start of [0, 1, 3, 4, 6])
        for (const end of [start, start + 1, start + 4])
          same(await read(store, 'a', { start, end }), values.slice(start, end));
    },
  },
  {
    name: 'replaces an object as a whole',
    async run(store) {
      const put = (value: number): Promise<void> =>
        store.put('a/b', [new Uint8Array(value * 50_000).fill(value)]);
      const check = async (): Promise<void> => {
        const found = (await read(store, 'a/b'))!;
        same([...new Set(found)], [found.length / 50_000]);
      };
      await put(5);
      await Promise.all([4, 3, 2].map((value) => put(value).then(check)));
      await store.put('a/b', bytes(1));
      same(await read(store, 'a/b'), [1]);
    },
  },
  {
    name: 'lists what is below a prefix, in order, with sizes and times',
    async run(store) {
      const keys = ['a/0', 'a/b/c', 'a/b/c-d', 'a/b0', 'a/b_/c', 'ab/c', 'b'];
      for (const key of [...keys].reverse()) await store.put(key, [new Uint8Array(key.length)]);
      same(await keysIn(store), keys);
      same(await keysIn(store, 'a/'), keys.slice(0, 5));
      same(await keysIn(store, 'a/b/'), keys.slice(1, 3));
      same(await keysIn(store, 'c/'), []);
      // A time in seconds would be below this.
      const isWrong = ({ key, size, modifiedMs }: BlobInfo): boolean =>
        size !== key.length || !(modifiedMs > 1e12);
      same((await all(store.list(''))).filter(isWrong), []);
    },
  },
  {
    name: 'goes on with a list whose objects are deleted meanwhile',
    async run(store) {
      const keys = Array.from({ length: 30 }, (_, at) => `a/${at % 2}/${at % 7}/${at}`).sort();
      await Promise.all(keys.map((key) => store.put(key, [])));
      same(await keysIn(store, 'a/'), keys);
      for await (const { key } of store.list('a/')) await store.delete([key]);
      same(await keysIn(store), []);
    },
  },
  {
    name: 'deletes only what is named, also if it is missing',
    async run(store) {
      const keys = Array.from({ length: 20 }, (_, at) => `a/${at}`);
      await Promise.all([...keys, 'a/100'].map((key) => store.put(key, bytes(1))));
      await store.delete([]);
      await store.delete([...keys, 'b/missing']);
      same(await read(store, 'a/1'), undefined);
      same(await keysIn(store), ['a/100']);
    },
  },
  {
    name: 'keeps an object that is written while its last neighbour is deleted',
    async run(store) {
      for (let at = 1; at <= 20; at++) {
        await Promise.all([store.put(`a/b/${at}`, bytes(at)), store.delete([`a/b/${at - 1}`])]);
        same(await keysIn(store), [`a/b/${at}`]);
      }
    },
  },
];
