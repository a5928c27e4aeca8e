/**
 * Stores the registers of an origin's buses (register.ts) in IndexedDB. A transaction makes each decision atomic for all
 * tabs. No connection stays open, because that of a frozen tab could not be closed.
 */
import { HostedBrokerError } from '../worker/failure.ts';
import { markedStores } from './owner-marks.ts';
import { firstRegister } from './register.ts';
import type { Decision, Register } from './register.ts';

const DATABASE = 'odradek.users';
const STORE = 'registers';
const ANSWER_MS = 10_000;

/** Resolves when a change is on the disk. `decide` may be called twice, so it must have no side effects. */
export async function decideOn<Result>(
  name: string,
  decide: (register: Register) => Decision<Result>,
): Promise<Decision<Result>> {
  // Most decisions change nothing. They neither wait for the disk nor need free space.
  const stored = await transact('readonly', (store) => {
    const request = store.get(name);
    return () => request.result as Register | undefined;
  });
  const first = firstRegister(name, stored === undefined ? await markedStores(name) : []);
  let decision = decide(stored ?? first);
  if (decision[0] === (stored ?? first)) return decision;
  return transact('readwrite', (store) => {
    const request = store.get(name);
    request.onsuccess = () => {
      decision = decide((request.result as Register | undefined) ?? first);
      store.put(decision[0], name);
    };
    return () => decision;
  });
}

/** False if the browser does not let this page use IndexedDB. */
export async function hasRegisters(): Promise<boolean> {
  try {
    return (await indexedDB.databases()).some(({ name }) => name === DATABASE);
  } catch {
    return false;
  }
}

/** Returns the registers by the name of the bus. */
export const allRegisters = (): Promise<ReadonlyMap<string, Register>> =>
  transact('readonly', (store) => {
    const [names, registers] = [store.getAllKeys(), store.getAll()];
    return () => new Map(names.result.map((name, at) => [String(name), registers.result[at]]));
  });

/** @param work - makes the requests, and returns a function that gives the result after the commit */
async function transact<T>(
  mode: IDBTransactionMode,
  work: (store: IDBObjectStore) => () => T,
): Promise<T> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    return await new Promise<T>((resolve, reject) => {
      timer = setTimeout(() => reject(new Error(`no answer within ${ANSWER_MS} ms`)), ANSWER_MS);
      const opening = indexedDB.open(DATABASE, 1);
      opening.onupgradeneeded = () => opening.result.createObjectStore(STORE);
      opening.onerror = () => reject(opening.error);
      opening.onsuccess = () => {
        try {
          const transaction = opening.result.transaction(STORE, mode, { durability: 'strict' });
          const result = work(transaction.objectStore(STORE));
          transaction.oncomplete = () => resolve(result());
          transaction.onabort = () => reject(transaction.error);
        } catch (error) {
          reject(error);
        }
        // The transaction still completes.
        opening.result.close();
      };
    });
  } catch (cause) {
    const message = `the IndexedDB database ${DATABASE}, which keeps the data of users apart, cannot be used: ${String(cause)}`;
    throw new HostedBrokerError(message, { cause });
  } finally {
    clearTimeout(timer);
  }
}
