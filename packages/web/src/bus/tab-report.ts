/**
 * Gives a web page a status report on three things: the page's client, the browser's storage, and the broker that all
 * tabs share. React, Svelte and XState can observe the report through `subscribe` and `getSnapshot`.
 *
 * Each tab has a web worker, but only the worker of one tab, the leading tab, runs the broker. The other tabs cannot
 * see the broker's status directly, so the leading tab broadcasts it to them.
 */
import type { MirrorSnapshot } from '@odradek/broker/mirror';
import type { BusSnapshot, BusStatus } from '@odradek/client';
import type { RoomsSnapshot } from '@odradek/rooms/client';
import { originStorage } from '../origin-storage.ts';
import type { BusRooms } from '../rooms/bus-rooms.ts';
import type { ClosedReason } from '../users/register.ts';
import type { UserGuard } from '../users/user-guard.ts';
import type { WorkerStatus } from '../worker/control.ts';
import type { SharedBroker } from '../worker/share-broker.ts';
import type { Uplink, UplinkSnapshot } from './uplink.ts';

/** The state of a bus. It adds the state of the broker and of the storage to the client's state (`BusSnapshot`). */
export interface TabBusSnapshot extends BusSnapshot {
  /** The user whose data the bus holds: the option `user`, or the user of the tokens. Undefined while none is known. */
  readonly user: string | undefined;
  /**
   * Why the bus has closed by itself. Undefined while it is open, and after `close`.
   *
   * - `signedOut`: the user has signed out, in any tab. The data is deleted.
   * - `otherUser`: another user has signed in. The data waits for its user. Call `openBus` again for the new user.
   */
  readonly closed: ClosedReason | undefined;
  /** Whether this tab's worker runs the broker. */
  readonly isLeader: boolean;
  /**
   * How safely the broker has stored a record when it acknowledges it:
   *
   * - `os`: the record survives if the browser exits.
   * - `disk`: the record also survives a power failure.
   * - `none`: the record survives neither.
   *
   * Undefined until the leading tab has reported it.
   */
  readonly durability: WorkerStatus['durability'] | undefined;
  /**
   * The broker's problems, as error messages. A running broker may be unable to serve some of its data, for example
   * because a partition is offline. The messages then name that data and the cause. If no tab runs a broker and this
   * tab's worker has failed, the list contains the reason for that failure. It also says why the bus is `closed`, and
   * whether data of a user who has signed out is left.
   */
  readonly problems: readonly string[];
  readonly storage: StorageReport;
  /**
   * The records that wait for the server: `pending`, `oldestTimestampMs` and more. All fields but `sent` and `notices`
   * include the writes to rooms. Undefined without a server.
   */
  readonly outbox: UplinkSnapshot | undefined;
  /** The connection to the room server, and the writes to rooms. Undefined without a room server. */
  readonly rooms: RoomsSnapshot | undefined;
  /** The state of the copied topics. Undefined until a tab wants a topic and the leading tab has reported it. */
  readonly mirror: MirrorSnapshot | undefined;
}

/** The storage of the whole origin, as the browser reports it. */
export interface StorageReport {
  readonly usageBytes: number | undefined;
  readonly quotaBytes: number | undefined;
  /** Whether the browser has promised not to delete the data. */
  readonly isPersisted: boolean;
}

interface Sources {
  /** The name of the bus's storage. */
  readonly name: string;
  readonly guard?: Pick<UserGuard, 'user' | 'lockout'>;
  readonly shared: SharedBroker;
  readonly status: BusStatus;
  readonly uplink: Uplink | undefined;
  readonly rooms?: BusRooms | undefined;
}

type HostReport = Pick<WorkerStatus, 'durability' | 'problems' | 'mirror'>;
type ReportMessage =
  | { readonly type: 'ask' }
  | { readonly type: 'tell'; readonly host: HostReport }
  /** Sent by the leading worker when something changes. */
  | { readonly type: 'mirror'; readonly mirror: MirrorSnapshot };

/** Browsers have no event for the growth of the storage, so it is checked at this interval. */
const CHECK_MS = 5_000;
const NOT_ERASED =
  'some data of a user who has signed out is not deleted yet, because a tab that hangs has it open: close that tab';

export class TabReport {
  readonly #sources: Sources;
  readonly #channel: BroadcastChannel;
  readonly #listeners = new Set<() => void>();
  readonly #unsubscribes: readonly (() => void)[];
  #snapshot: TabBusSnapshot | undefined;
  #isLeader = false;
  #host: HostReport | undefined;
  #mirror: MirrorSnapshot | undefined;
  /** Why this tab's worker cannot lead. Only set while no tab leads. */
  #failure: string | undefined;
  #storage: StorageReport = { usageBytes: undefined, quotaBytes: undefined, isPersisted: false };
  #hasLeftovers = false;
  #isClosed = false;

  constructor(sources: Sources) {
    this.#sources = sources;
    const { name, shared, status, uplink, rooms } = sources;
    const { clock } = shared.clientHost;
    this.#channel = new BroadcastChannel(`odradek/${name}/report`);
    this.#channel.addEventListener('message', ({ data }) => this.#receive(data as ReportMessage));
    let timer = clock.setTimeout(() => {}, 0);
    const check = (): void => {
      clock.clearTimeout(timer);
      void this.#check();
      timer = clock.setTimeout(check, CHECK_MS);
    };
    this.#unsubscribes = [
      shared.subscribe(() => {
        // False until the worker reports that it leads, because the worker may have ended.
        this.#isLeader = false;
        this.#changed();
        check();
      }),
      status.subscribe(() => this.#changed()),
      uplink?.subscribe(() => this.#changed()) ?? (() => {}),
      rooms?.subscribe(() => this.#changed()) ?? (() => {}),
      () => clock.clearTimeout(timer),
    ];
    check();
    this.#broadcast({ type: 'ask' });
  }

  getSnapshot(): TabBusSnapshot {
    return (this.#snapshot ??= this.#compose());
  }

  /** Runs `effect`, during which `getSnapshot` already has the guard's new state. Then calls the listeners. */
  userChanged(effect: () => void): void {
    this.#snapshot = undefined;
    effect();
    this.#snapshot = undefined;
    this.#changed();
  }

  /** @param hasLeftovers - whether data of a user who has signed out is left */
  setLeftovers(hasLeftovers: boolean): void {
    if (hasLeftovers === this.#hasLeftovers) return;
    this.#hasLeftovers = hasLeftovers;
    this.#changed();
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  close(): void {
    this.#isClosed = true;
    for (const unsubscribe of this.#unsubscribes) unsubscribe();
    this.#channel.close();
  }

  #compose(): TabBusSnapshot {
    const { guard, status, uplink, rooms } = this.#sources;
    const lockout = guard?.lockout;
    const outbox = rooms?.outboxWith(uplink?.getSnapshot()) ?? uplink?.getSnapshot();
    const problems = this.#failure === undefined ? (this.#host?.problems ?? []) : [this.#failure];
    const leftovers = this.#hasLeftovers ? [NOT_ERASED] : [];
    const snapshot: TabBusSnapshot = {
      ...status.getSnapshot(),
      user: guard?.user,
      closed: lockout?.reason,
      isLeader: this.#isLeader,
      durability: this.#host?.durability,
      problems: [...problems, ...(rooms?.problems ?? []), ...leftovers],
      storage: this.#storage,
      outbox,
      rooms: rooms?.getSnapshot(),
      mirror: this.#mirror,
    };
    if (lockout === undefined) return snapshot;
    // Notices and problems name topics and records of the user.
    return {
      ...snapshot,
      isLeader: false,
      problems: [lockout.message, ...leftovers],
      outbox: outbox && { ...outbox, notices: [], stalled: undefined },
      mirror: undefined,
    };
  }

  async #check(): Promise<void> {
    const [{ usage, quota, isPersisted }, { role, broker, failure }] = await Promise.all([
      originStorage(),
      this.#sources.shared.status(),
    ]);
    if (this.#isClosed) return;
    this.#isLeader = role === 'leading';
    this.#failure = this.#sources.shared.epoch === undefined ? failure?.message : undefined;
    this.#storage = { usageBytes: usage, quotaBytes: quota, isPersisted };
    // A former leader's broker may still be stopping. Its problems do not matter any more.
    if (this.#isLeader && broker !== undefined) {
      const { durability, problems, mirror } = broker;
      this.#setHost({ durability, problems, ...(mirror && { mirror }) });
      this.#broadcast({ type: 'tell', host: this.#host! });
    }
    this.#changed();
  }

  #receive(message: ReportMessage): void {
    if (message.type === 'mirror') {
      this.#mirror = message.mirror;
      this.#changed();
    } else if (message.type === 'tell') {
      this.#setHost(message.host);
      this.#changed();
    } else if (this.#isLeader && this.#host !== undefined)
      this.#broadcast({ type: 'tell', host: this.#host });
  }

  #setHost(host: HostReport): void {
    this.#host = host;
    this.#mirror = host.mirror;
  }

  #broadcast(message: ReportMessage): void {
    this.#channel.postMessage(message);
  }

  /** Calls the listeners only if the new snapshot differs. */
  #changed(): void {
    const before = this.#snapshot;
    this.#snapshot = undefined;
    if (before !== undefined && isSame(before, this.getSnapshot())) {
      this.#snapshot = before;
      return;
    }
    // A listener that throws must not keep the others from learning, for example, that the bus is closed.
    for (const listener of [...this.#listeners])
      try {
        listener();
      } catch (error) {
        reportError(error);
      }
  }
}

const isSame = (one: TabBusSnapshot, other: TabBusSnapshot): boolean =>
  JSON.stringify(one) === JSON.stringify(other);
