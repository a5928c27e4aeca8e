/**
 * Brings a `recheck` to all servers, without knowing who they are.
 *
 * A server delivers a record only if it has read all rechecks up to `LEASE_MS` before the record arrived. `recheck`
 * waits for that long after its message is in the topic. So a record that is written afterwards is delivered only by
 * servers that have seen the message. A server that is cut off or was frozen delivers nothing until it has caught up.
 *
 * A lease begins before its server's message is in the topic. So a bridge waits only from the last message of another
 * server on. The app's own call takes the whole time, in which its pages have usually been told.
 *
 * A server in a standalone broker sees the end of the topic itself. While it has read up to there, it needs no lease.
 */
import { OutcomeUnknown } from '@odradek/client';
import type { Clock } from '@odradek/ports';
import type { RecheckOptions } from './api.ts';
import type { ControlChannel } from '../log/control-channel.ts';

const LEASE_MS = 500;
/** For clocks that run at different speeds. */
const MARGIN_MS = 10;
const TIMEOUT_MS = 60_000;
/** Of the JSON of those that wait. More become one recheck of everybody. */
const CHARACTERS_MAX = 64 * 1024;

/**
 * A recheck in the control topic. Earlier versions do not ask `authenticate` if it has `room`. So the room of a single user
 * is sent as `inRoom`, which they ignore: they recheck all rooms of that user.
 */
interface SentRecheck extends RecheckOptions {
  readonly inRoom?: string;
}

const toSent = ({ user, room }: RecheckOptions): SentRecheck =>
  user !== undefined && room !== undefined ? { user, inRoom: room } : { user, room };

const fromSent = ({ user, room, inRoom }: SentRecheck): RecheckOptions => ({
  user,
  room: room ?? inRoom,
});

export interface Rechecks {
  announce(selection: RecheckOptions, isOfBridge: boolean): Promise<void>;
  /** Renews the lease in good time, because a record is expected. */
  expectRecord(): void;
  /** Whether what has arrived by now may be delivered. */
  mayDeliver(): boolean;
  /** Resolves when what has arrived by now may be delivered. Undefined if it may at once. */
  beforeDelivery(): Promise<void> | undefined;
}

/** For the only server of an app. */
export const localRechecks = (apply: (selection: RecheckOptions) => void): Rechecks => ({
  announce: async (selection) => apply(selection),
  expectRecord() {},
  mayDeliver: () => true,
  beforeDelivery: () => undefined,
});

export class LeasedRechecks implements Rechecks {
  readonly #channel: ControlChannel;
  readonly #clock: Clock;
  #waiting: SentRecheck[] = [];
  #characters = 0;
  /** No other server has begun a lease later, unless by a message that is still to be read. */
  #otherLeaseMs: number | undefined;
  /** Whether the last delivery needed one. It only decides whether the lease is renewed early. */
  #needsLease: boolean | undefined;

  constructor(channel: ControlChannel, clock: Clock, apply: (selection: RecheckOptions) => void) {
    this.#channel = channel;
    this.#clock = clock;
    channel.add<{ rechecks?: readonly SentRecheck[] }>({
      collect: (charactersMax) => {
        const rechecks = this.#waiting.splice(0);
        if (rechecks.length === 0) return {};
        return { rechecks: this.#characters > charactersMax ? [{}] : rechecks };
      },
      takeBack: ({ rechecks = [] }) => rechecks.forEach((selection) => this.#add(selection)),
      receive: ({ server, rechecks = [] }) => {
        // Anybody's messages can lie in front of the first one that is read.
        if (server !== channel.serverId || this.#otherLeaseMs === undefined)
          this.#otherLeaseMs = clock.monotonicMs();
        for (const sent of rechecks) apply(fromSent(sent));
      },
      onGap: () => {
        this.#otherLeaseMs = clock.monotonicMs();
        apply({});
      },
    });
  }

  async announce(selection: RecheckOptions, isOfBridge: boolean): Promise<void> {
    this.#add(toSent(selection));
    const { changes } = this.#channel;
    const number = this.#channel.send();
    if (!(await changes.until(() => this.#channel.confirmed.number >= number, TIMEOUT_MS)))
      throw new OutcomeUnknown(
        'the cluster cannot be reached: the recheck takes effect when it is back',
      );
    const passedMs = isOfBridge ? this.#clock.monotonicMs() - this.#otherLeaseMs! : 0;
    const leftMs = LEASE_MS + MARGIN_MS - passedMs;
    if (leftMs > 0) await changes.pause(leftMs);
  }

  expectRecord(): void {
    this.#needsLease ??= !this.#channel.hasReceivedAll;
    if (this.#needsLease && this.#clock.monotonicMs() - this.#channel.lastSentMs > LEASE_MS / 2)
      this.#channel.send();
  }

  mayDeliver(): boolean {
    this.#needsLease = !this.#channel.hasReceivedAll;
    if (!this.#needsLease) return true;
    this.expectRecord();
    return this.#hasLease(this.#clock.monotonicMs());
  }

  beforeDelivery(): Promise<void> | undefined {
    const nowMs = this.#clock.monotonicMs();
    if (this.mayDeliver()) return undefined;
    return this.#channel.changes.until(() => this.#hasLease(nowMs)).then(() => {});
  }

  #hasLease(atMs: number): boolean {
    return this.#channel.confirmed.sentMs >= atMs - LEASE_MS;
  }

  #add(selection: SentRecheck): void {
    if (this.#waiting.push(selection) === 1) this.#characters = 0;
    this.#characters += JSON.stringify(selection).length + 1;
    if (this.#characters > CHARACTERS_MAX) this.#waiting = [{}];
  }
}
