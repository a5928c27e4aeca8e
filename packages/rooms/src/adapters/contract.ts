/** What the client relies on in a storage, as tests that need no test runner. */
import type {
  KeyRange,
  RoomStorage,
  StorageAdapter,
  StorageKey,
} from '../client/storage/storage.ts';

/** One test of `storageContract`. */
export interface StorageTest {
  readonly name: string;
  /** Rejects with an error that says what differs. */
  readonly run: () => Promise<void>;
}

interface Subject {
  readonly adapter: StorageAdapter;
  /** Closes the storage, calls `meanwhile` with its name, and opens it again. */
  reopen(meanwhile?: (name: string) => Promise<void>): Promise<RoomStorage>;
}

/** Both ascend. */
const NUMBERS = [-10, -1, 0, 0.5, 2, 10, 2 ** 32, Number.MAX_SAFE_INTEGER];
const STRINGS = [
  '',
  '\0',
  '%',
  "'",
  '10',
  '2',
  'A',
  'a',
  'a\0b',
  'a b',
  'ab',
  '~',
  'é',
  '😀',
  '\uffff',
];

function shown(value: unknown): string {
  if (value instanceof Uint8Array) return `bytes(${value.join()})`;
  if (Array.isArray(value)) return `[${Array.from(value, shown).join()}]`;
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return String(value);
  const fields = Object.entries(value).map(([name, each]) => `${name}:${shown(each)}`);
  fields.sort();
  return `{${fields.join()}}`;
}

function check(what: string, actual: unknown, expected: unknown): void {
  const [got, wanted] = [shown(actual), shown(expected)];
  if (got !== wanted)
    throw new Error(`${what}: expected ${wanted.slice(0, 500)}, but got ${got.slice(0, 500)}`);
}

/** Each key is its own value. */
const fill = (storage: RoomStorage, table: string, keys: readonly StorageKey[]): Promise<void> =>
  storage.transact('strict', async (it) => {
    for (let at = keys.length; at-- > 0;) it.put(table, keys[at]!, keys[at]);
  });

const all = (storage: RoomStorage, table: string): Promise<unknown[]> =>
  storage.transact('read', (it) => it.list(table));

async function checkRanges(
  storage: RoomStorage,
  keys: readonly StorageKey[],
  absent: StorageKey,
): Promise<void> {
  for (const table of ['s', 't', 't|']) await fill(storage, table, keys);
  const bounds = [undefined, keys[0], keys[2], absent, keys.at(-1)];
  const ranges: KeyRange[] = bounds.flatMap((after) =>
    bounds.flatMap((before) => [false, true].map((isReversed) => ({ after, before, isReversed }))),
  );
  await storage.transact('read', async (it) => {
    for (const range of ranges) {
      const expected = keys.filter((key) => !(key <= range.after!) && !(key >= range.before!));
      if (range.isReversed) expected.reverse();
      for (const count of [undefined, 0, 2, expected.length, Infinity])
        check(
          `list of ${count} in ${shown(range)}`,
          await it.list('t', count, range),
          expected.slice(0, count),
        );
    }
  });
}

const TESTS: Readonly<Record<string, (storage: RoomStorage, subject: Subject) => Promise<void>>> = {
  async 'begins empty'(storage) {
    const found = await storage.transact('read', (it) =>
      Promise.all([it.get('t', 0), it.list('t'), it.list('t', 1, { isReversed: true })]),
    );
    check('get and list', found, [undefined, [], []]);
  },

  async 'returns values as they were put, also after it was closed'(storage, { reopen }) {
    const values = [
      ...[0, '', false, null, '~u', 'a\n\0\ud800😀', 'x'.repeat(2 ** 20)],
      { body: Uint8Array.of(1, 0, 255, 2).subarray(1, 3), none: new Uint8Array(), gone: undefined },
      [Infinity, -Infinity, NaN, 0.1, undefined, [JSON.parse('{"__proto__":"~"}')]],
    ];
    await storage.transact('relaxed', async (it) =>
      values.forEach((value, key) => it.put('t', key, value)),
    );
    await (
      await reopen()
    ).transact('read', async (it) => {
      for (const [key, value] of values.entries()) check('get', await it.get('t', key), value);
      check('list', await it.list('t'), values);
    });
  },

  'lists ranges of numbers': (storage) => checkRanges(storage, NUMBERS, 3),

  'lists ranges of strings, in the order of JavaScript': (storage) =>
    checkRanges(storage, STRINGS, 'aa'),

  async 'applies changes in their order, and each to its own table'(storage) {
    const others = ['T%', 't', 't%|', 'tt'];
    for (const table of ['t%', ...others]) await fill(storage, table, [1, 2]);
    await storage.transact('relaxed', async (it) => {
      it.put('t%', 3, 'cleared');
      it.clear('t%');
      it.put('t%', 1, 'deleted');
      it.delete('t%', 1);
      it.put('t%', 4, 'replaced');
      it.put('t%', 4, 'kept');
      it.delete('absent', 1);
      it.clear('absent');
    });
    check('the table', await all(storage, 't%'), ['kept']);
    for (const table of others) check(`the table ${table}`, await all(storage, table), [1, 2]);
  },

  async 'changes nothing if the work rejects, and goes on'(storage) {
    await fill(storage, 't', [1]);
    const error = new Error('given up');
    const failed = storage.transact('strict', async (it) => {
      it.clear('t');
      it.put('t', 2, 2);
      throw error;
    });
    check('whether it rejects with that error', await failed.catch((it) => it === error), true);
    check('the table', await all(storage, 't'), [1]);
  },

  async 'runs transactions as if one after the other, in the order of the calls'(storage) {
    const counts = [0, 1, 2, 3, 4];
    const seen = counts.map((at) =>
      storage.transact(at % 2 ? 'strict' : 'relaxed', async (it) => {
        const count = ((await it.get('t', 0)) ?? 0) as number;
        it.put('t', 0, count + 1);
        return count;
      }),
    );
    check('the counts', await Promise.all([...seen, all(storage, 't')]), [...counts, [5]]);
  },

  async 'keeps storages apart, and erases one'(storage, { adapter, reopen }) {
    await fill(storage, 't', [1]);
    const kept = await reopen(async (name) => {
      const other = await adapter.open(`${name}~other`);
      check('another storage', await all(other, 't').finally(() => other.close()), []);
      await adapter.erase(`${name}~other`);
    });
    check('after another was erased', await all(kept, 't'), [1]);
    check('after it was erased', await all(await reopen((name) => adapter.erase(name)), 't'), []);
  },
};

/**
 * Returns the tests that a storage for `openRooms` must pass, for any test runner. They use and erase storages whose
 * names begin with `contract-`. They cannot tell whether a transaction survives a power failure.
 */
export const storageContract = (adapter: StorageAdapter): readonly StorageTest[] =>
  Object.entries(TESTS).map(([title, test], at) => ({
    name: title,
    async run() {
      const name = `contract-${at}`;
      await adapter.erase(name);
      const open = [await adapter.open(name)];
      const reopen: Subject['reopen'] = async (meanwhile) => {
        await open.pop()!.close();
        await meanwhile?.(name);
        return (open[0] = await adapter.open(name));
      };
      try {
        await test(open[0]!, { adapter, reopen });
      } finally {
        await open.pop()?.close();
        await adapter.erase(name);
      }
    },
  }));
