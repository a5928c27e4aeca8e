/** The way to one other server: a link that is dialled when it is needed, and how the attempts have ended. */
import type { Clock, Connection } from '@odradek/ports';
import type { Peer } from './api.ts';
import type { Link } from './link.ts';

/** Attempts that have failed in a row. */
export interface Outage {
  /** From the start of the first to that of the last. */
  readonly durationMs: number;
  readonly cause: Error;
}

export interface Dialler {
  readonly clock: Clock;
  /** With `isDropped`, the link has ended already. */
  connect(attempt: { readonly isRepeated: boolean; readonly isDropped: boolean }): Link;
}

export const HAS_LEFT = 'one of the two servers has left';

export class LinkedPeer implements Peer {
  readonly address: string;
  readonly #dialler: Dialler;
  #link: Link | undefined;
  #isDropped = false;
  #hadLink = false;
  #firstAttemptMs = 0;
  #lastAttemptMs = 0;
  /** Before the present link. */
  #formerOutage: Outage | undefined;

  constructor(address: string, dialler: Dialler) {
    this.address = address;
    this.#dialler = dialler;
  }

  get outage(): Outage | undefined {
    const link = this.#link;
    if (link === undefined || link.handshake.isDone) return undefined;
    if (link.cause === undefined) return this.#formerOutage;
    return { durationMs: this.#lastAttemptMs - this.#firstAttemptMs, cause: link.cause };
  }

  /** Whether the server has ever answered. */
  get wasReached(): boolean {
    return this.#hadLink || this.#link?.handshake.isDone === true;
  }

  open(service: string, header: unknown): Connection {
    return this.connect().open(service, header);
  }

  /** Dials, unless there is a link or an attempt. */
  connect(): Link {
    if (this.#link?.hasEnded === false) return this.#link;
    this.#hadLink = this.wasReached;
    this.#formerOutage = this.outage;
    this.#lastAttemptMs = this.#dialler.clock.monotonicMs();
    if (this.#formerOutage === undefined) this.#firstAttemptMs = this.#lastAttemptMs;
    const isRepeated = this.#link !== undefined;
    return (this.#link = this.#dialler.connect({ isRepeated, isDropped: this.#isDropped }));
  }

  /** Ends its channels, also those that are opened later. */
  drop(): void {
    this.#isDropped = true;
    this.#link?.close(HAS_LEFT);
  }
}
