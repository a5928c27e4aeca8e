/**
 * Checks the histories of clients that contend for one lock (locks_client.py). A history lists the events of one
 * client, such as acquiring and releasing the lock. All clients run on one machine and read its monotonic clock, so the
 * timestamps of different clients can be compared.
 */

export type LockEvent = { readonly atMs: number } & (
  | { readonly kind: 'acquired' | 'released' }
  /** The client waits for the test's permission to release the lock. */
  | { readonly kind: 'keeping' }
  /** The node of the lock was missing while the client held the lock. */
  | { readonly kind: 'vanished' }
  /** The client has lost its connection, or its session. */
  | { readonly kind: 'suspended' | 'lost' }
  /** The id of the transaction that created the holder's node. A holder can use it as a fencing token. */
  | { readonly kind: 'token'; readonly czxid: string }
  /** A client records its session at its start and at its end. */
  | { readonly kind: 'session'; readonly id: string }
);

/** The events of one client, in their order. */
export type History = readonly LockEvent[];

/** A client holds the lock from `acquired` until `released` or `lost`. Without either, `toMs` is Infinity. */
export interface Hold {
  readonly client: number;
  readonly fromMs: number;
  toMs: number;
  token?: bigint;
}

/** The clock that the clients use. */
export const monotonicMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** The holds of all clients, in the order of their beginnings. */
export const holdsOf = (histories: readonly History[]): Hold[] =>
  histories.flatMap(holdsOfClient).sort((a, b) => a.fromMs - b.fromMs);

const holdsOfClient = (history: History, client: number): Hold[] => {
  const holds: Hold[] = [];
  for (const event of history) {
    const last = holds.at(-1);
    if (event.kind === 'acquired') holds.push({ client, fromMs: event.atMs, toMs: Infinity });
    else if (last === undefined) continue;
    else if (event.kind === 'token') last.token = BigInt(event.czxid);
    else if (event.kind === 'released' || event.kind === 'lost')
      last.toMs = Math.min(last.toMs, event.atMs);
  }
  return holds;
};

/** Describes each broken rule in the histories of clients that have ended. */
export const violationsOf = (histories: readonly History[]): string[] => {
  const holds = holdsOf(histories);
  return [...overlaps(holds), ...tokenFaults(holds), ...histories.flatMap(sessionFaults)];
};

function* overlaps(holds: readonly Hold[]): Generator<string> {
  /** Of the earlier holds, the one that ends last. */
  let longest: Hold | undefined;
  for (const hold of holds) {
    if (longest !== undefined && hold.fromMs < longest.toMs)
      yield `clients ${longest.client} and ${hold.client} both hold the lock at ${hold.fromMs} ms`;
    if (longest === undefined || hold.toMs > longest.toMs) longest = hold;
  }
}

function* tokenFaults(holds: readonly Hold[]): Generator<string> {
  let previous = -1n;
  for (const { client, fromMs, token } of holds) {
    if (token === undefined) yield `client ${client} has no token at ${fromMs} ms`;
    else if (token <= previous)
      yield `client ${client} has token ${token} after token ${previous} at ${fromMs} ms`;
    previous = token ?? previous;
  }
}

const sessionFaults = (history: History, client: number): string[] => {
  const faults: string[] = [];
  const sessions: string[] = [];
  for (const event of history) {
    if (event.kind === 'session') sessions.push(event.id);
    if (event.kind === 'lost') faults.push(`client ${client} lost its session at ${event.atMs} ms`);
    if (event.kind === 'vanished')
      faults.push(`client ${client} held the lock without a node at ${event.atMs} ms`);
  }
  const [first, last] = sessions;
  if (last === undefined) faults.push(`client ${client} did not finish`);
  else if (first !== last)
    faults.push(`client ${client} began with session ${first} and ended with ${last}`);
  return faults;
};
