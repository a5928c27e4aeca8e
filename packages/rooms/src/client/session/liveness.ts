import type { Clock, Connection } from '@odradek/ports';
import { Timer } from '../timer.ts';

export interface LivenessOptions {
  readonly clock: Clock;
  readonly connection: Pick<Connection, 'bufferedBytes'>;
  readonly heartbeatMs: number;
  /** Multiplies the time for an answer. A large message on a slow link shows no progress until it is whole. */
  readonly patience: number;
  /** Whether the server owes an answer. */
  readonly isWaiting: () => boolean;
  readonly ping: () => void;
  readonly onSilent: () => void;
}

const ANSWER_MS = 4_000;
/** What was sent may wait in buffers that the page cannot see. This is the slowest link that gets through them. */
const SLOW_BYTES_PER_MS = 5;

/**
 * Notices a connection that is open but dead. After a silence it pings, and only a silence after the ping ends the
 * connection. So a timer that fires late, as in a page that was hidden or asleep, does no harm.
 */
export class Liveness {
  readonly #options: LivenessOptions;
  readonly #timer: Timer;
  #heardAtMs: number;
  #sentBytes = 0;
  #state: 'idle' | 'waiting' | 'pinged' = 'idle';

  constructor(options: LivenessOptions) {
    this.#options = options;
    this.#timer = new Timer(options.clock);
    this.#heardAtMs = options.clock.monotonicMs();
    this.#watch();
  }

  heard(): void {
    this.#heardAtMs = this.#options.clock.monotonicMs();
    this.#sentBytes = 0;
    if (this.#state === 'pinged') this.#watch();
  }

  sent(bytes: number, isAnswered: boolean): void {
    this.#sentBytes += bytes;
    if (!isAnswered || this.#state !== 'idle') return;
    this.#state = 'waiting';
    const askedAtMs = this.#options.clock.monotonicMs();
    this.#timer.set(ANSWER_MS, () => (this.#heardAtMs < askedAtMs ? this.probe() : this.#watch()));
  }

  /** Asks for a sign of life now. */
  probe(): void {
    if (this.#state === 'pinged') return;
    this.#state = 'pinged';
    this.#options.ping();
    this.#awaitPong();
  }

  stop(): void {
    this.#timer.clear();
  }

  #watch(): void {
    const { clock, heartbeatMs, isWaiting } = this.#options;
    this.#state = isWaiting() ? 'waiting' : 'idle';
    const quietMs = this.#state === 'waiting' ? ANSWER_MS : 1.25 * heartbeatMs + 1_000;
    const leftMs = this.#heardAtMs + quietMs - clock.monotonicMs();
    if (leftMs <= 0) this.probe();
    else this.#timer.set(Math.ceil(leftMs), () => this.#watch());
  }

  #awaitPong(): void {
    const { connection, heartbeatMs, patience, onSilent } = this.#options;
    const { bufferedBytes } = connection;
    // The server's heartbeat does not wait for the upload.
    const uploadMs = Math.min(heartbeatMs, this.#sentBytes / SLOW_BYTES_PER_MS);
    this.#timer.limit(Math.ceil(patience * ANSWER_MS + uploadMs), () =>
      connection.bufferedBytes < bufferedBytes ? this.#awaitPong() : onSilent(),
    );
  }
}
