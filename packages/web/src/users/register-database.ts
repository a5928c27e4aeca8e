/**
 * Stores the registers of an origin's buses (register.ts) in IndexedDB. A transaction makes each decision atomic for all
 * tabs. No connection stays open, because that of a frozen tab could not be closed.
 */
import { beginInTurn } from '@odradek/storage/indexeddb-turns';
import { openDB } from 'idb';
import type { IDBPDatabase, IDBPObjectStore } from 'idb';
import { within } from '../timing.ts';
import { HostedBrokerError } from '../worker/failure.ts';
import { markedStores } from './owner-marks.ts';
import { firstRegister } from './register.ts';
import type { Decision, Register } from './register.ts';

const DATABASE = 'odradek.users';
const STORE = 'registers';
const ANSWER_MS = 10_000;
const ATTEMPTS_MAX = 5;

type Store<Mode extends IDBTransactionMode> = IDBPObjectStore<
  unknown,
  [typeof STORE],
  typeof STORE,
  Mode
>;

/** Resolves when a change is on the disk. `decide` may be called several times, so it must have no side effects. */
export async function decideOn<Result>(
  name: string,
  decide: (register: Register) => Decision<Result>,
): Promise<Decision<Result>> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const decision = await tryToDecide(name, decide);
    if (decision) return decision;
  }
  throw unusable('it is deleted again and again');
}

/** Undefined if the register was deleted meanwhile. */
async function tryToDecide<Result>(
  name: string,
  decide: (register: Register) => Decision<Result>,
): Promise<Decision<Result> | undefined> {
  // Most decisions change nothing. They neither wait for the disk nor need free space.
  const stored: Register | undefined = await transact('readonly', async (store) => store.get(name));
  const first = stored ?? firstRegister(name, await markedStores(name));
  const unwritten = decide(first);
  if (unwritten[0] === first) return unwritten;
  return transact('readwrite', async (store) => {
    const current: Register | undefined = await store.get(name);
    // The register was deleted after the read, so the marks have to tell whose the stores are.
    if (stored && !current) return undefined;
    const decision = decide(current ?? first);
    await store.put(decision[0], name);
    return decision;
  });
}

/** The register of one bus, as one tab uses it. */
export class BusRegister {
  /** Set when the register has failed, and this tab goes on with one in its memory. It must store nothing then. */
  failure: Error | undefined;
  /** Whether the tab can do so. */
  mayBeVolatile: boolean;
  /** Set, together with `failure`, if the app has a storage of its own. What the browser has is then not this bus's. */
  declare readonly isElsewhere?: true;
  readonly #name: string;
  #last: Register;

  constructor(name: string, mayBeVolatile: boolean) {
    this.#name = name;
    this.mayBeVolatile = mayBeVolatile;
    this.#last = firstRegister(name);
  }

  async decide<Result>(
    decide: (register: Register) => Decision<Result>,
  ): Promise<Decision<Result>> {
    const stored = this.failure
      ? undefined
      : await decideOn(this.#name, decide).catch((error: Error) => {
          if (!this.mayBeVolatile) throw error;
          this.failure = error;
        });
    const decision = stored ?? decide(this.#last);
    [this.#last] = decision;
    return decision;
  }
}

/**
 * By default that of the registers. False if the browser does not let this page use IndexedDB. True if the browser does
 * not answer, because the database may exist.
 */
export async function hasDatabase(wanted = DATABASE): Promise<boolean> {
  try {
    const isListed = indexedDB.databases().then((all) => all.some(({ name }) => name === wanted));
    return await within(ANSWER_MS, isListed, () => true);
  } catch {
    return false;
  }
}

/** Returns the registers by the name of the bus. */
export const allRegisters = (): Promise<ReadonlyMap<string, Register>> =>
  transact('readonly', async (store) => {
    const [names, registers] = await Promise.all([store.getAllKeys(), store.getAll()]);
    return new Map(names.map((name, at) => [String(name), registers[at]]));
  });

/** The connection that is being opened. All who ask meanwhile share it. */
let opening: Promise<IDBPDatabase> | undefined;

/** Begin the transaction as soon as this resolves. The connection is closed right after that, and its transactions still complete. */
function connect(): Promise<IDBPDatabase> {
  if (opening) return opening;
  const own = openDB(DATABASE, 1, { upgrade: (created) => created.createObjectStore(STORE) });
  opening = own;
  const end = (database?: IDBPDatabase): void => {
    if (opening === own) opening = undefined;
    // Those who wait for the connection have their turns first.
    queueMicrotask(() => database?.close());
  };
  own.then(end, () => end());
  return own;
}

/** Resolves with the result of `work`, which for a change is after the commit. */
function transact<Mode extends IDBTransactionMode, T>(
  mode: Mode,
  work: (store: Store<Mode>) => Promise<T>,
): Promise<T> {
  const run = async (): Promise<T> => {
    const transaction = await beginInTurn(DATABASE, async () =>
      (await connect()).transaction(STORE, mode, { durability: 'strict' }),
    );
    const working = work(transaction.store);
    const ended = Promise.all([transaction.done, working]).then(() => working);
    // A read has nothing to commit, and the news of its end would take another round trip.
    return mode === 'readonly' ? Promise.race([working, ended]) : ended;
  };
  const late = (): Promise<never> => {
    opening = undefined;
    return Promise.reject(new Error(`no answer within ${ANSWER_MS} ms`));
  };
  return within(ANSWER_MS, run(), late).catch((cause: unknown) => {
    throw unusable(cause);
  }) as Promise<T>;
}

function unusable(cause: unknown): HostedBrokerError {
  const message = `the IndexedDB database ${DATABASE}, which keeps the data of users apart, cannot be used: ${String(cause)}`;
  return new HostedBrokerError(message, { cause });
}
