/** A page that moves money in all branches, and keeps its own books. */
import { createRequire } from 'node:module';
import { setTimeout as pause } from 'node:timers/promises';
import type { Room } from '@odradek/rooms';
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import type * as odradek from '../../../packages/node/src/entries/index.ts';
import { bankOf } from './bank.mjs';

export const BRANCHES = Array.from({ length: 12 }, (_, at) => `branch/${at}`);
const ACCOUNTS = ['a', 'b', 'c', 'd'];
/** So many transfers of a teller are on their way together in a branch. */
const AT_ONCE = 2;
const PAUSE_MS = 400;

/** By branch: the balance of each account, and the number of each teller's transfers. */
export type Books = Record<string, Record<string, number>>;

export interface TellerOptions {
  readonly name: string;
  /** Contains node_modules/odradek. */
  readonly installed: string;
  readonly port: number;
  readonly transport: 'auto' | 'http';
}

export interface Teller extends AsyncDisposable {
  readonly port: number;
  readonly problems: readonly unknown[];
  /** By branch, when its last confirmed transfer was made. */
  readonly servedMs: Map<string, number>;
  longestWaitMs: number;
  shown(): Books;
  /** Resolves with the number of its transfers. */
  work(books: Books, random: SeededRandom, signal: AbortSignal): Promise<number>;
}

export async function openTeller({
  name,
  installed,
  port,
  transport,
}: TellerOptions): Promise<Teller> {
  const require = createRequire(`${installed}/`);
  const { accounts, transfer } = bankOf(require('odradek/rooms'));
  const problems: unknown[] = [];
  const client = await (require('odradek') as typeof odradek).connect({
    rooms: `ws://127.0.0.1:${port}/bus`,
    headers: { cookie: name },
    transport,
    closeTimeoutMs: 0,
    onError(error) {
      const isWait = (error as { errorName?: string }).errorName === 'ClusterUnavailable';
      if (!isWait) problems.push(error);
    },
  });
  const rooms = BRANCHES.map((branch) => client.room(branch));
  const shownIn = (room: Room): Books[string] =>
    Object.fromEntries(
      Array.from(room.rows(accounts).getSnapshot().rows, ([key, { value }]) => [key, value.sum]),
    );
  for (const room of rooms)
    room.rows(accounts).subscribe(() => {
      const shown = shownIn(room);
      if (ACCOUNTS.reduce((sum, key) => sum + (shown[key] ?? 0), 0) !== 0)
        problems.push(`${name} sees half a transfer in ${room.name}`);
    });

  async function move(room: Room, book: Books[string], random: SeededRandom): Promise<void> {
    const add = (key: string, more: number): number => (book[key] = (book[key] ?? 0) + more);
    const [from, to] = random.shuffled(ACCOUNTS) as [string, string];
    const [amount, startMs] = [1 + random.below(1000), performance.now()];
    add(from, -amount);
    add(to, amount);
    const write = await room.mutate(transfer, { number: add(name, 1), from, to, amount });
    const outcome = await write.settled();
    if (outcome.state !== 'sent') problems.push(outcome);
    teller.longestWaitMs = Math.max(teller.longestWaitMs, performance.now() - startMs);
    teller.servedMs.set(room.name, startMs);
  }

  const teller: Teller = {
    port,
    problems,
    servedMs: new Map(BRANCHES.map((branch) => [branch, 0])),
    longestWaitMs: 0,
    shown: () => Object.fromEntries(rooms.map((room) => [room.name, shownIn(room)])),
    async work(books, random, signal) {
      let count = 0;
      const workIn = async (room: Room): Promise<void> => {
        const book = (books[room.name] ??= {});
        for (; !signal.aborted; count += AT_ONCE) {
          await Promise.all(Array.from({ length: AT_ONCE }, () => move(room, book, random)));
          await pause(random.below(2 * PAUSE_MS));
        }
      };
      await Promise.all(rooms.map(workIn));
      return count;
    },
    [Symbol.asyncDispose]: () => client.close(),
  };
  return teller;
}
