/**
 * Sends requests to another node of the cluster (a peer), connecting on demand. Failed requests are never retried here,
 * because the peer may already have handled them.
 */
import { backoffMs, sharingStates, type Backoff } from '@odradek/ports';
import type {
  AbortSignalLike,
  Clock,
  Connection,
  Dial,
  Endpoint,
  Random,
  TimerHandle,
} from '@odradek/ports';
import type { Body, Input, Message, NodeId } from '@odradek/protocol';
import { createActor, fromPromise, type ActorRefFrom, type AnyActorRef } from 'xstate';
import { PeerChannel, type PeerChannelOptions } from './peer-channel.ts';
import { peerLinkMachine } from './peer-link.machine.ts';
import {
  RequestNotSentError,
  PeerError,
  PeerRefusedError,
  type PeerApi,
} from '../../../membership/peer-requests.ts';

export const PEER_BACKOFF: Backoff = { firstMs: 50, maxMs: 2_000, jitter: 0.5 };
/** Requests that may wait for a channel. The next one is refused. */
const PEER_WAITERS_MAX = 1_024;

/** Returns a token for the next connection. `refused` is the last token, if the other side has refused it. */
export type PeerToken = (refused: string | undefined) => Promise<string>;

export interface PeerLinkOptions extends Omit<
  PeerChannelOptions,
  'connection' | 'expected' | 'token' | 'admit'
> {
  readonly nodeId: NodeId;
  readonly dial: Dial;
  readonly random: Random;
  /** Only for a member in a page. */
  readonly newToken?: PeerToken | undefined;
  /** Undefined while the address is not known. Attempts to connect fail until then. */
  readonly address: () => Endpoint | undefined;
  readonly onLost?: () => void;
  /** Called when one side has refused the other, but not again for the same reason. */
  readonly onRefused?: (reason: string) => void;
}

interface Waiter {
  readonly timer: TimerHandle;
  go(channel: PeerChannel): void;
  fail(error: PeerError): void;
}

export class PeerLink {
  readonly nodeId: NodeId;
  readonly #options: PeerLinkOptions;
  readonly #clock: Clock;
  readonly #actor: ActorRefFrom<typeof peerLinkMachine>;
  readonly #waiters = new Set<Waiter>();
  #connection: Connection | undefined;
  #channel: PeerChannel | undefined;
  #token: string | undefined;
  #refusedToken: string | undefined;
  #refusal: { readonly reason: string; readonly sinceMs: number } | undefined;

  constructor(options: PeerLinkOptions) {
    this.nodeId = options.nodeId;
    this.#options = options;
    this.#clock = options.clock;
    this.#actor = createActor(
      sharingStates(peerLinkMachine).provide({
        actors: {
          dial: fromPromise(({ signal }) => this.#dial(signal)),
          greet: fromPromise(() => this.#greet()),
        },
        actions: {
          tellUp: () => this.#tellUp(),
          tellDown: (_, { reason }) => this.#tellDown(reason),
          tellLost: () => options.onLost?.(),
          hangUp: () => this.#hangUp(),
        },
        delays: {
          backoff: ({ context }) =>
            backoffMs(PEER_BACKOFF, context.failures - 1, this.#options.random),
        },
      }),
      { clock: options.clock },
    );
    this.#actor.start();
  }

  /** The state machine, for DescribeActors. */
  get actor(): AnyActorRef {
    return this.#actor;
  }

  get isUp(): boolean {
    return this.#actor.getSnapshot().hasTag('isUp');
  }

  /** The state of the connection, and why there is no channel; for metrics and logs. */
  get state(): { readonly state: string; readonly reason: string | null } {
    const { value, context } = this.#actor.getSnapshot();
    return { state: String(value), reason: context.reason };
  }

  /** Why the two sides refuse each other, and since when. Undefined after a successful connection. */
  get refusal(): { readonly reason: string; readonly sinceMs: number } | undefined {
    return this.#refusal;
  }

  /** Rejects with PeerError, after `timeoutMs` at the latest. */
  async ask<Request extends Message, Response extends Message>(
    api: PeerApi<Request, Response>,
    body: Input<Request>,
    timeoutMs: number,
  ): Promise<Body<Response>> {
    const startedAtMs = this.#clock.monotonicMs();
    const channel =
      this.#channel?.isUp === true ? this.#channel : await this.#awaitChannel(timeoutMs);
    const leftMs = Math.max(1, timeoutMs - (this.#clock.monotonicMs() - startedAtMs));
    return channel.ask(api, body, leftMs);
  }

  /** Connects, unless the channel is up or being opened, or the link waits after a failure. */
  reach(): void {
    if (!this.isUp) this.#actor.send({ type: 'peer.wanted' });
  }

  close(): void {
    this.#actor.send({ type: 'close.requested' });
  }

  /**
   * Connects if necessary, and waits until the connection is up or the timeout expires. Fails immediately during the
   * backoff after a connection failure.
   */
  #awaitChannel(timeoutMs: number): Promise<PeerChannel> {
    const { state, reason } = this.state;
    if (state === 'closed' || state === 'backingOff' || this.#waiters.size >= PEER_WAITERS_MAX)
      return Promise.reject(
        new RequestNotSentError(
          `node ${this.nodeId} is not connected: ${reason ?? 'too many requests wait for it'}`,
        ),
      );
    return new Promise((resolve, reject) => {
      const timer = this.#clock.setTimeout(() => {
        this.#waiters.delete(waiter);
        reject(
          new RequestNotSentError(
            `node ${this.nodeId} could not be reached within ${timeoutMs} ms`,
          ),
        );
      }, timeoutMs);
      const waiter: Waiter = { timer, go: resolve, fail: reject };
      this.#waiters.add(waiter);
      this.#actor.send({ type: 'peer.wanted' });
    });
  }

  async #dial(signal: AbortSignalLike): Promise<void> {
    const address = this.#options.address();
    if (address === undefined) throw new PeerError(`the address of node ${this.nodeId} is unknown`);
    // Get the token before connecting, because the other side waits for the hello only for a short time.
    this.#token = await this.#options.newToken?.(this.#refusedToken);
    this.#connection = await this.#options.dial(address, signal);
  }

  async #greet(): Promise<void> {
    const connection = this.#connection!;
    const channel = new PeerChannel({
      ...this.#options,
      connection,
      expected: this.nodeId,
      token: this.#token,
    });
    this.#channel = channel;
    try {
      await channel.ready;
      this.#refusal = undefined;
      this.#refusedToken = undefined;
    } catch (error) {
      if (error instanceof PeerRefusedError) {
        this.#refusedToken = this.#token;
        this.#refused(error.message);
      }
      throw error;
    }
    void channel.closed.then((reason) => {
      if (this.#channel === channel) this.#actor.send({ type: 'channel.closed', reason });
    });
  }

  #refused(reason: string): void {
    const isNew = this.#refusal?.reason !== reason;
    this.#refusal = {
      reason,
      sinceMs: this.#refusal?.sinceMs ?? this.#clock.monotonicMs(),
    };
    if (isNew) this.#options.onRefused?.(reason);
  }

  #tellUp(): void {
    const channel = this.#channel!;
    for (const waiter of this.#take()) waiter.go(channel);
  }

  #tellDown(reason: string | null): void {
    const why = `node ${this.nodeId} is not connected: ${reason ?? 'unknown'}`;
    for (const waiter of this.#take()) waiter.fail(new RequestNotSentError(why));
  }

  #take(): readonly Waiter[] {
    const waiters = [...this.#waiters];
    this.#waiters.clear();
    for (const { timer } of waiters) this.#clock.clearTimeout(timer);
    return waiters;
  }

  #hangUp(): void {
    const channel = this.#channel;
    this.#channel = undefined;
    channel?.close('the broker stops');
  }

  /**
   * Exponential back-off with jitter, so that members that have lost the same peer do not reconnect at the same moment.
   */
}
