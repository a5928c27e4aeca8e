/**
 * Each store of a user has an outbox for `upstream` and a sender of its own (users/further-stores.ts). So that an older record
 * cannot replace a newer one, a record waits while another store has an earlier one. rooms/store-order.ts does this for rooms.
 */
import type { Cluster } from '@odradek/client';
import type { SendGate } from '@odradek/client/send-gate';
import { within } from '../timing.ts';

/** What matters here of the class in uplink.ts. */
interface Uplink {
  readonly sender: { resume(): void };
  getSnapshot(): {
    readonly oldestTimestampMs: number | undefined;
    readonly stalled: string | undefined;
  };
  subscribe(listener: () => void): () => void;
}

/** The stores of a bus's user. */
export interface UserStores {
  /** False if the user is known to have only one. */
  mayBeSeveral(): boolean;
  /** Opens those that have records. */
  look(): Promise<void>;
  /** Those of the open stores, with the bus's own. */
  uplinks(): Uplink[];
  report(error: unknown): void;
}

/** While the server is reachable, a record waits this long for another store to open, and for each step of its sender. */
const PATIENCE_MS = 30_000;
/** After this time, the other store's sender is told that the server is reachable. */
const NUDGE_MS = 1_000;
const OUT_OF_ORDER =
  'records for `upstream` are sent out of order, because a second storage of the user does not send its earlier ones';

const oldestOf = (uplink: Uplink): number => uplink.getSnapshot().oldestTimestampMs ?? Infinity;

export function gateOf(own: Uplink, server: Cluster, stores: UserStores): SendGate {
  /** The oldest record of each store that has not sent it in time. */
  const overdue = new WeakMap<Uplink, number>();
  // Without a connection, another tab may leave records in a store that this one has closed.
  let hasLooked = false;
  server.status.subscribe(() => {
    hasLooked &&= server.status.getSnapshot().value === 'connected';
  });

  return async (timesMs, reach) => {
    if (!stores.mayBeSeveral()) return timesMs.length;
    if (!hasLooked) {
      // A guest's store becomes the user's with this login.
      await reach();
      hasLooked = true;
      await within(PATIENCE_MS, stores.look(), () => stores.report(new Error(OUT_OF_ORDER)));
    }
    for (;;) {
      const [first] = stores
        .uplinks()
        .filter((it) => it !== own && overdue.get(it) !== oldestOf(it))
        .toSorted((one, other) => oldestOf(one) - oldestOf(other) || 0);
      const limitMs = first ? oldestOf(first) : Infinity;
      const count = timesMs.findIndex((timeMs) => timeMs > limitMs);
      if (count !== 0) return count < 0 ? timesMs.length : count;
      if (await hasMoved(first!, limitMs)) continue;
      await reach();
      overdue.set(first!, limitMs);
      stores.report(new Error(OUT_OF_ORDER));
    }
  };
}

/** Resolves with whether the store has sent its oldest record in time. */
function hasMoved(uplink: Uplink, oldestMs: number): Promise<boolean> {
  let unsubscribe!: () => void;
  const moving = new Promise<boolean>((resolve) => {
    unsubscribe = uplink.subscribe(() => oldestOf(uplink) !== oldestMs && resolve(true));
  });
  // Its pause between two attempts can be as long as the patience.
  const timer = setTimeout(() => uplink.getSnapshot().stalled ?? uplink.sender.resume(), NUDGE_MS);
  return within(PATIENCE_MS, moving, () => false).finally(() => {
    clearTimeout(timer);
    unsubscribe();
  });
}
