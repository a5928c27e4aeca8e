/**
 * Connects a browser tab to the brokers that all tabs share. Each tab has a web worker, and one of these workers is
 * elected as the leader, which runs the brokers. When the leader changes or stops sending heartbeats, this module
 * closes the tab's connections, and the tab's Kafka client reconnects.
 */
import { TransportError } from '@odradek/ports';
import type { AbortSignalLike, Clock, Dial, TimerHandle } from '@odradek/ports';
import { connectPort } from '@odradek/transport/message-port';
import { Listeners } from '../listeners.ts';
import { within } from '../timing.ts';
import { OpenConnections } from '../worker/open-connections.ts';
import { asPort } from './broadcast-port.ts';
import { HEARTBEAT_MS, SILENCE_MS_MAX, tabNames } from './control.ts';
import type { ControlMessage, TabNames } from './control.ts';
import { holdLock } from './tab-channel.ts';

export interface LeaderDialOptions {
  readonly name: string;
  readonly clock: Clock;
}

/** How long the election of a leader may take, and then its answer. */
const LEADER_WAIT_MS = 10_000;

interface Waiting {
  readonly epoch: number;
  readonly accepted: () => void;
  readonly failed: (error: TransportError) => void;
}

const aborted = (signal: AbortSignalLike): TransportError =>
  new TransportError('Connecting was aborted.', { cause: signal.reason });

export class LeaderDial {
  readonly #names: TabNames;
  readonly #clock: Clock;
  readonly #control: BroadcastChannel;
  /** The name of the lock that this tab holds as long as it exists. */
  #presence = '';
  /** Open connections, each with the epoch of the leader at its other end. */
  readonly #open = new OpenConnections<number>();
  readonly #waiting = new Map<string, Waiting>();
  readonly #listeners = new Listeners();
  /**
   * Calls `listener` when another worker leads, or when there is no leader. Returns a function that removes the
   * listener.
   */
  readonly subscribe = this.#listeners.add;
  readonly #closing = new AbortController();
  #highestEpoch = 0;
  #epoch: number | undefined;
  #lastHeartbeatMs: number;
  #lastStartingMs = Number.NEGATIVE_INFINITY;
  #timer: TimerHandle | undefined;
  #leaving!: AbortController;

  constructor({ name, clock }: LeaderDialOptions) {
    this.#names = tabNames(name);
    this.#clock = clock;
    this.#lastHeartbeatMs = clock.monotonicMs();
    this.#control = new BroadcastChannel(this.#names.control);
    this.#control.addEventListener('message', ({ data }) => this.#receive(data as ControlMessage));
    this.#join();
    this.#watch();
  }

  /**
   * Connects again after the browser had suspended this page. In the meantime the leader may have closed the connections,
   * and a suspended page does not receive all messages.
   */
  rejoin(): void {
    this.#leaving.abort();
    this.#lost('the browser had suspended this tab');
    this.#join();
  }

  /** The epoch of the present leader. Undefined if this tab has found none. */
  get epoch(): number | undefined {
    return this.#epoch;
  }

  /** Whether a worker is starting its broker. */
  get isStarting(): boolean {
    return this.#clock.monotonicMs() - this.#lastStartingMs < SILENCE_MS_MAX;
  }

  /** The highest epoch that this tab has seen, or 0. */
  get highestEpoch(): number {
    return this.#highestEpoch;
  }

  /** The leader can run one broker or several, so the tab tells it the address of the broker to connect to. */
  readonly dial: Dial = async ({ host, port }, signal) => {
    const epoch = await this.#leader(signal);
    const id = crypto.randomUUID();
    // This end listens before it sends the request, because the other end may close the connection immediately.
    const connection = connectPort(asPort(new BroadcastChannel(this.#names.connection(id))), {
      clock: this.#clock,
      remoteAddress: `leader ${epoch}`,
    });
    const accepted = new Promise<void>((resolve, reject) =>
      this.#waiting.set(id, { epoch, accepted: resolve, failed: reject }),
    );
    const request = { epoch, to: `${host}:${port}`, connection: id, presence: this.#presence };
    const abort = (): void => this.#waiting.get(id)?.failed(aborted(signal!));
    signal?.addEventListener('abort', abort);
    try {
      this.#control.postMessage({ type: 'connect', ...request } satisfies ControlMessage);
      // A busy leader answers late. One that has ended falls silent or is replaced, which ends this wait sooner.
      await within(LEADER_WAIT_MS, accepted, () => {
        throw new TransportError('The leading tab did not answer.');
      });
    } catch (error) {
      connection.destroy();
      throw error;
    } finally {
      signal?.removeEventListener('abort', abort);
      this.#waiting.delete(id);
    }
    return this.#open.add(connection, epoch);
  };

  close(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#end(() => true, 'this tab has closed its bus');
    this.#closing.abort();
    this.#control.close();
    this.#leaving.abort();
  }

  #join(): void {
    this.#presence = crypto.randomUUID();
    this.#leaving = new AbortController();
    // WebKit takes the lock from a page that it suspends. `rejoin` follows when the page continues.
    holdLock(this.#names.presence(this.#presence), this.#leaving.signal).catch(() => {});
    this.#control.postMessage({ type: 'whoLeads' } satisfies ControlMessage);
  }

  #receive(message: ControlMessage): void {
    if (message.type === 'starting') this.#lastStartingMs = this.#clock.monotonicMs();
    if (message.type === 'accepted') this.#waiting.get(message.connection)?.accepted();
    if (message.type === 'resigned' && message.epoch === this.#epoch)
      this.#lost('the leading tab has stopped');
    // A lower epoch comes from a former leader that has not noticed yet that another worker leads.
    if (message.type !== 'leading' || message.epoch < this.#highestEpoch) return;
    this.#lastHeartbeatMs = this.#clock.monotonicMs();
    if (message.epoch === this.#epoch) return;
    this.#highestEpoch = this.#epoch = message.epoch;
    this.#end((epoch) => epoch < message.epoch, 'another tab leads now');
    this.#listeners.call();
  }

  #lost(reason: string): void {
    this.#epoch = undefined;
    this.#end(() => true, reason);
    this.#listeners.call();
  }

  #end(matches: (epoch: number) => boolean, reason: string): void {
    for (const { epoch, failed } of this.#waiting.values())
      if (matches(epoch)) failed(new TransportError(`Not connected: ${reason}.`));
    this.#open.end(matches);
  }

  /** Timers of a hidden page are late. Silence only counts while this tab could have received a heartbeat. */
  #watch(): void {
    let lastMs = this.#clock.monotonicMs();
    const look = (): void => {
      const nowMs = this.#clock.monotonicMs();
      if (nowMs - lastMs > 3 * HEARTBEAT_MS) this.#lastHeartbeatMs = nowMs;
      lastMs = nowMs;
      if (this.#epoch !== undefined && nowMs - this.#lastHeartbeatMs > SILENCE_MS_MAX)
        this.#lost('the leading tab is silent');
      this.#timer = this.#clock.setTimeout(look, HEARTBEAT_MS);
    };
    this.#timer = this.#clock.setTimeout(look, HEARTBEAT_MS);
  }

  async #leader(signal: AbortSignalLike | undefined): Promise<number> {
    if (this.#epoch !== undefined) return this.#epoch;
    this.#control.postMessage({ type: 'whoLeads' } satisfies ControlMessage);
    let settle!: () => void;
    const found = new Promise<void>((resolve) => (settle = resolve));
    const unsubscribe = this.subscribe(() => (this.#epoch === undefined ? undefined : settle()));
    const signals = [signal, this.#closing.signal];
    for (const each of signals) each?.addEventListener('abort', settle);
    await within(LEADER_WAIT_MS, found, () => {});
    unsubscribe();
    for (const each of signals) each?.removeEventListener('abort', settle);
    for (const each of signals) if (each?.aborted) throw aborted(each);
    if (this.#epoch !== undefined) return this.#epoch;
    throw new TransportError(`No tab leads: no leader has reported within ${LEADER_WAIT_MS} ms.`);
  }
}
