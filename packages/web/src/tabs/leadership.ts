/** The worker of each tab takes part in the election of the one that runs the broker, and serves the tabs if it wins. */
import type { Clock, Connection, TimerHandle } from '@odradek/ports';
import { connectPort } from '@odradek/transport/message-port';
import { asPort } from './broadcast-port.ts';
import { HEARTBEAT_MS, START_MS_MAX, tabNames } from './control.ts';
import type { ControlMessage, TabNames } from './control.ts';
import { Election } from './election.ts';
import { whenAborted } from './tab-channel.ts';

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

/** A worker whose broker has failed to start so often in a row does not interrupt a working leader again. */
const FAILED_STARTS_MAX = 3;
/** How long a worker waits for a broker that was still starting. WebKit keeps the database of an ended worker open. */
const ABANDONED_START_MS = 10_000;

export class Leadership {
  readonly election: Election;
  readonly #options: LeadershipOptions;
  readonly #names: TabNames;
  readonly #control: BroadcastChannel;
  /** Infinity while another worker starts its broker, because its rank is not known yet. */
  #leaderRank = Infinity;
  #failedStarts = 0;
  #epochSeen: number;
  #host: LedHost | undefined;

  constructor(options: LeadershipOptions) {
    this.#options = options;
    this.#epochSeen = options.epochSeen ?? 0;
    this.#names = tabNames(options.name);
    this.#control = new BroadcastChannel(this.#names.control);
    this.#control.addEventListener('message', ({ data }) => this.#receive(data as ControlMessage));
    this.election = new Election({
      clock: options.clock,
      lock: this.#names.leaderLock,
      stealLock: this.#names.stealLock,
      calmMs: 1.5 * HEARTBEAT_MS,
      restMsMax: 1_000,
      // The leader answers with its epoch, and the next epoch must be higher.
      ask: () => this.#broadcast({ type: 'whoLeads' }),
      work: (signal, ready) => this.#lead(signal, ready),
    });
  }

  /** Resolves when this worker neither leads nor waits, and has closed its storage. */
  async close(): Promise<void> {
    await this.election.close();
    this.#control.close();
  }

  #broadcast(message: ControlMessage): void {
    this.#control.postMessage(message);
  }

  #receive(message: ControlMessage): void {
    if (message.type === 'starting') this.#leaderRank = Infinity;
    if (message.type === 'leading' && message.epoch >= this.#epochSeen) {
      this.#epochSeen = message.epoch;
      this.#leaderRank = message.rank ?? 0;
    }
    if (message.type === 'leading' || message.type === 'starting')
      this.election.status.send(this.#outranksLeader() ? 'leader.outranked' : 'leader.heard');
    if (this.#host === undefined) return;
    if (message.type === 'whoLeads') this.#announce(this.#host.epoch);
    if (message.type === 'connect' && message.epoch === this.#host.epoch) this.#accept(message);
  }

  #announce(epoch: number): void {
    this.#broadcast({ type: 'leading', epoch, rank: this.#options.rank ?? 0 });
  }

  #outranksLeader(): boolean {
    return (
      (this.#options.rank ?? 0) > this.#leaderRank &&
      this.#failedStarts < FAILED_STARTS_MAX &&
      this.#options.isRankNeeded?.() === true
    );
  }

  #accept({ to, connection: id, presence }: Extract<ControlMessage, { type: 'connect' }>): void {
    const connection = connectPort(asPort(new BroadcastChannel(this.#names.connection(id))), {
      clock: this.#options.clock,
      remoteAddress: `tab ${presence}`,
    });
    this.#host!.accept(connection, to);
    // The tab holds this lock until it ends for any reason.
    void navigator.locks
      .request(this.#names.presence(presence), { mode: 'shared' }, () => connection.destroy())
      .catch(() => {});
    this.#broadcast({ type: 'accepted', connection: id });
  }

  async #lead(signal: AbortSignal, ready: () => void): Promise<void> {
    const { clock, start } = this.#options;
    let fail!: (error: unknown) => void;
    const failed = new Promise<never>((_, reject) => (fail = reject));
    const over = Promise.race([failed, whenAborted(signal)]);
    over.catch(() => {});
    const abandoned = whenAborted(signal).then(
      () => new Promise<void>((resolve) => void clock.setTimeout(resolve, ABANDONED_START_MS)),
    );
    this.#leaderRank = Infinity;
    this.#failedStarts += 1;
    this.#beat(signal);
    const starting = start(fail, this.#epochSeen, signal);
    const host = await Promise.race([starting, abandoned]);
    if (host === undefined) return void starting.then((late) => late.stop()).catch(() => {});
    this.#failedStarts = 0;
    if (signal.aborted) return host.stop();
    this.#host = host;
    this.#epochSeen = Math.max(this.#epochSeen, host.epoch);
    ready();
    this.#announce(host.epoch);
    await over.finally(() => {
      this.#host = undefined;
      this.#broadcast({ type: 'resigned', epoch: host.epoch });
      return host.stop().catch(() => {});
    });
  }

  /** Also while the broker starts, so that nobody steals the lock during a slow start. */
  #beat(signal: AbortSignal): void {
    const { clock } = this.#options;
    const sinceMs = clock.monotonicMs();
    let timer: TimerHandle;
    const beat = (): void => {
      if (this.#host !== undefined) this.#announce(this.#host.epoch);
      else if (clock.monotonicMs() - sinceMs < START_MS_MAX) this.#broadcast({ type: 'starting' });
      timer = clock.setTimeout(beat, HEARTBEAT_MS);
    };
    beat();
    signal.addEventListener('abort', () => clock.clearTimeout(timer));
  }
}
