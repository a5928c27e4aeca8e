/**
 * Each browser tab has a worker, and the workers elect a leader that runs the broker for all tabs. The leader is the
 * worker that holds a Web Lock. In each worker, a state machine (leadership.machine.ts) decides when to try to become
 * the leader. This file implements the machine's actions: taking the lock, sending heartbeats, and starting and
 * stopping the broker.
 */
import { sharingStates } from '@odradek/ports';
import type { Clock, Connection, TimerHandle } from '@odradek/ports';
import { connectPort } from '@odradek/transport/message-port';
import { createActor, fromCallback, fromPromise } from 'xstate';
import type { Actor } from 'xstate';
import { asPort } from './broadcast-port.ts';
import { HEARTBEAT_MS, SILENCE_MS_MAX, START_MS_MAX, tabNames } from './control.ts';
import type { ControlMessage, TabNames } from './control.ts';
import { leadershipMachine } from './leadership.machine.ts';
import type { LeadershipEvent } from './leadership.machine.ts';

/** The broker or brokers that run while this worker leads. */
export interface LedHost {
  /** Higher than the epoch of every earlier leader. It is stored with the data. */
  readonly epoch: number;
  /** @param to - the address that the client requested */
  accept(connection: Connection, to: string): void;
  stop(): Promise<void>;
}

export interface LeadershipOptions {
  /** The name of the bus. Tabs with the same name share one. */
  readonly name: string;
  readonly clock: Clock;
  /** The highest epoch that the page of this worker has seen. */
  readonly epochSeen?: number;
  /** How much this worker can do as the leader. The default is 0. */
  readonly rank?: number;
  /** Whether the tabs need the leader with the highest rank now. This worker then replaces a leader of a lower one. */
  isRankNeeded?(): boolean;
  /**
   * Starts the broker.
   *
   * @param failed - called when the broker cannot continue
   * @param epochSeen - the highest epoch that was seen. The stored epoch may be lower if the storage was cleared.
   * @param left - aborted if the broker is no longer wanted before it has started
   */
  start(failed: (error: unknown) => void, epochSeen: number, left: AbortSignal): Promise<LedHost>;
}

/** How long a leader that works may take to answer `whoLeads`. */
const ANSWER_MS = 500;
/** A worker whose broker has failed to start so often in a row does not interrupt a working leader again. */
const FAILED_STARTS_MAX = 3;
/** How long `close` waits for a broker that was still starting. */
const ABANDONED_START_MS = 10_000;

export class Leadership {
  readonly actor: Actor<typeof leadershipMachine>;
  readonly #names: TabNames;
  readonly #clock: Clock;
  readonly #control: BroadcastChannel;
  readonly #start: LeadershipOptions['start'];
  readonly #rank: number;
  readonly #isRankNeeded: () => boolean;
  /** Infinity while another worker starts its broker, because its rank is not known yet. */
  #leaderRank = Infinity;
  #failedStarts = 0;
  #lastHeartbeatMs: number;
  #epochSeen: number;
  #host: LedHost | undefined;
  #starting: Promise<unknown> | undefined;
  #releaseLock: (() => void) | undefined;
  #queue: AbortController | undefined;

  constructor({ name, clock, epochSeen = 0, rank = 0, isRankNeeded, start }: LeadershipOptions) {
    this.#rank = rank;
    this.#isRankNeeded = isRankNeeded ?? (() => false);
    this.#epochSeen = epochSeen;
    this.#names = tabNames(name);
    this.#clock = clock;
    this.#start = start;
    this.#lastHeartbeatMs = clock.monotonicMs();
    this.#control = new BroadcastChannel(this.#names.control);
    this.#control.addEventListener('message', ({ data }) => this.#receive(data as ControlMessage));
    const logic = sharingStates(leadershipMachine).provide({
      actions: {
        queueForLock: () => this.#queueForLock(),
        leaveQueue: () => this.#queue?.abort(),
        releaseLock: () => this.#releaseLock?.(),
        announceResigned: ({ context }) => {
          if (context.epoch !== undefined)
            this.#broadcast({ type: 'resigned', epoch: context.epoch });
        },
      },
      actors: {
        listen: fromCallback(({ sendBack }) => this.#listen(sendBack)),
        suspect: fromPromise(() => this.#suspect()),
        steal: fromPromise(() => this.#steal()),
        startHost: fromPromise(({ signal }) => (this.#starting = this.#startHost(signal))),
        beat: fromCallback(() => this.#beat()),
        stopHost: fromPromise(() => this.#stopHost()),
      },
    });
    this.actor = createActor(logic, { clock }).start();
    // The leader answers with its epoch, and the next epoch must be higher.
    this.#broadcast({ type: 'whoLeads' });
    this.actor.subscribe({ complete: () => this.#control.close() });
  }

  /** Resolves when this worker neither leads nor waits, and has closed its storage. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => {
      if (this.actor.getSnapshot().status !== 'active') return resolve();
      this.actor.subscribe({ complete: () => resolve() });
      this.actor.send({ type: 'close.requested' });
    });
    // The page ends the worker next. WebKit would keep its database open then, and nobody could delete it.
    await new Promise<void>((resolve) => {
      const timer = this.#clock.setTimeout(resolve, ABANDONED_START_MS);
      const end = (): void => {
        this.#clock.clearTimeout(timer);
        resolve();
      };
      Promise.resolve(this.#starting).then(end, end);
    });
  }

  #send(event: LeadershipEvent): void {
    if (this.actor.getSnapshot().status === 'active') this.actor.send(event);
  }

  #broadcast(message: ControlMessage): void {
    this.#control.postMessage(message);
  }

  #receive(message: ControlMessage): void {
    const { context, status } = this.actor.getSnapshot();
    if (status !== 'active') return;
    if (message.type === 'leading' || message.type === 'starting')
      this.#lastHeartbeatMs = this.#clock.monotonicMs();
    if (message.type === 'starting') this.#leaderRank = Infinity;
    if (message.type === 'leading' && message.epoch >= this.#epochSeen) {
      this.#epochSeen = message.epoch;
      this.#leaderRank = message.rank ?? 0;
      if (this.#outranksLeader()) this.#send({ type: 'leader.outranked' });
    }
    if (context.epoch === undefined) return;
    if (message.type === 'whoLeads') this.#announce(context.epoch);
    if (message.type === 'connect' && message.epoch === context.epoch) this.#accept(message);
  }

  #announce(epoch: number): void {
    this.#broadcast({ type: 'leading', epoch, rank: this.#rank });
  }

  #outranksLeader(): boolean {
    return (
      this.#rank > this.#leaderRank &&
      this.#failedStarts < FAILED_STARTS_MAX &&
      this.#isRankNeeded()
    );
  }

  #accept({ to, connection: id, presence }: Extract<ControlMessage, { type: 'connect' }>): void {
    const connection = connectPort(asPort(new BroadcastChannel(this.#names.connection(id))), {
      clock: this.#clock,
      remoteAddress: `tab ${presence}`,
    });
    this.#host!.accept(connection, to);
    // The tab holds this lock until it ends for any reason.
    void navigator.locks
      .request(this.#names.presence(presence), { mode: 'shared' }, () => connection.destroy())
      .catch(() => {});
    this.#broadcast({ type: 'accepted', connection: id });
  }

  #queueForLock(): void {
    if (this.#queue !== undefined && !this.#queue.signal.aborted) return;
    const queue = new AbortController();
    this.#queue = queue;
    this.#hold(
      () => {
        if (this.#queue === queue) this.#queue = undefined;
        this.#send({ type: 'lock.granted' });
      },
      { signal: queue.signal },
    );
  }

  #steal(): Promise<void> {
    return new Promise((resolve) => this.#hold(resolve, { steal: true }));
  }

  /** Holds the lock until `releaseLock`, or until another worker takes it away. */
  #hold(granted: () => void, options: { signal?: AbortSignal; steal?: boolean }): void {
    let isHeld = false;
    navigator.locks
      .request(this.#names.leaderLock, options, () => {
        isHeld = true;
        granted();
        return new Promise<void>((release) => (this.#releaseLock = release));
      })
      .catch(() => {
        if (isHeld) this.#send({ type: 'lock.stolen' });
      });
  }

  /** Reports a silent leader. Time in which this worker was frozen, and received no heartbeats, does not count. */
  #listen(sendBack: (event: LeadershipEvent) => void): () => void {
    this.#lastHeartbeatMs = this.#clock.monotonicMs();
    let lastMs = this.#lastHeartbeatMs;
    let timer: TimerHandle;
    const look = (): void => {
      const nowMs = this.#clock.monotonicMs();
      if (nowMs - lastMs > 2 * HEARTBEAT_MS) this.#lastHeartbeatMs = nowMs;
      lastMs = nowMs;
      if (nowMs - this.#lastHeartbeatMs > SILENCE_MS_MAX) sendBack({ type: 'leader.silent' });
      timer = this.#clock.setTimeout(look, HEARTBEAT_MS);
    };
    timer = this.#clock.setTimeout(look, HEARTBEAT_MS);
    return () => this.#clock.clearTimeout(timer);
  }

  /**
   * Asks the leader for a heartbeat. Resolves with true if the leader does not answer, or if this worker outranks it.
   * Then this worker may take the lock away. Only one waiting worker at a time asks the leader. For the other workers,
   * the result is false.
   */
  async #suspect(): Promise<boolean> {
    return navigator.locks.request(
      this.#names.stealLock,
      { ifAvailable: true },
      async (lock): Promise<boolean> => {
        if (lock === null) return false;
        const beforeMs = this.#lastHeartbeatMs;
        this.#broadcast({ type: 'whoLeads' });
        await new Promise<void>((resolve) => void this.#clock.setTimeout(resolve, ANSWER_MS));
        return this.#lastHeartbeatMs === beforeMs || this.#outranksLeader();
      },
    );
  }

  async #startHost(left: AbortSignal): Promise<number> {
    const endBeat = this.#beat();
    this.#leaderRank = Infinity;
    this.#failedStarts += 1;
    left.addEventListener('abort', endBeat);
    const host = await this.#start(
      (error) => this.#send({ type: 'host.failed', error }),
      this.#epochSeen,
      left,
    ).finally(endBeat);
    this.#failedStarts = 0;
    // While the broker started, the lock was taken away or this worker was closed. Nothing else stops this broker.
    if (left.aborted) {
      await host.stop();
      return host.epoch;
    }
    this.#host = host;
    this.#epochSeen = Math.max(this.#epochSeen, host.epoch);
    return host.epoch;
  }

  #beat(): () => void {
    const sinceMs = this.#clock.monotonicMs();
    let timer: TimerHandle;
    const beat = (): void => {
      const { epoch } = this.actor.getSnapshot().context;
      if (epoch !== undefined) this.#announce(epoch);
      else if (this.#clock.monotonicMs() - sinceMs < START_MS_MAX)
        this.#broadcast({ type: 'starting' });
      timer = this.#clock.setTimeout(beat, HEARTBEAT_MS);
    };
    // The snapshot of the state machine does not have the epoch yet.
    timer = this.#clock.setTimeout(beat, 0);
    return () => this.#clock.clearTimeout(timer);
  }

  async #stopHost(): Promise<void> {
    const host = this.#host;
    this.#host = undefined;
    await host?.stop();
  }
}
