/**
 * Simulates an unreliable network between brokers: it delays, loses, duplicates and reorders messages. A test can also
 * cut a connection, in one direction or in both.
 */
import type { Random } from '@odradek/ports';
import type { SimClock } from './sim-clock.ts';

/** The controller's address in the network. */
export const CONTROLLER = 0;

export interface NetworkFaults {
  /** Per thousand messages. */
  lost: number;
  duplicated: number;
  /** Messages between brokers, per thousand, that may arrive long after the timeout of their request. */
  late: number;
  delayMsMax: number;
}

const LATE_MS_MAX = 5_000;
const ANSWER_TIMEOUT_MS = 300;

export class Network {
  readonly faults: NetworkFaults = { lost: 0, duplicated: 0, late: 0, delayMsMax: 5 };
  readonly #clock: SimClock;
  readonly #random: Random;
  readonly #cut = new Set<string>();

  constructor(clock: SimClock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Cuts one direction. */
  cut(from: number, to: number): void {
    this.#cut.add(`${from}>${to}`);
  }

  heal(): void {
    this.#cut.clear();
    Object.assign(this.faults, { lost: 0, duplicated: 0, late: 0, delayMsMax: 5 });
  }

  send(from: number, to: number, deliver: () => void): void {
    const { lost, duplicated, late, delayMsMax } = this.faults;
    const copies = this.#random.uint32() % 1000 < duplicated ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      if (this.#random.uint32() % 1000 < lost) continue;
      const isLate =
        from !== CONTROLLER && to !== CONTROLLER && this.#random.uint32() % 1000 < late;
      const delayMs = 1 + (this.#random.uint32() % (isLate ? LATE_MS_MAX : delayMsMax));
      this.#clock.setTimeout(() => {
        if (!this.#cut.has(`${from}>${to}`)) deliver();
      }, delayMs);
    }
  }

  /** Sends a request and its response. Rejects if there is no response in time. `serve` may return undefined. */
  ask<T>(from: number, to: number, serve: () => Promise<T> | undefined): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.setTimeout(
        () => reject(new Error(`no answer from ${to}`)),
        ANSWER_TIMEOUT_MS,
      );
      this.send(from, to, () => {
        void serve()?.then(
          (answer) =>
            this.send(to, from, () => {
              this.#clock.clearTimeout(timer);
              resolve(answer);
            }),
          () => {},
        );
      });
    });
  }
}
