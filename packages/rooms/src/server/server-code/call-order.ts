/**
 * Keeps the writes of the app's server code in the order of their calls, for each room and topic. A write is encoded and
 * checked first, which may take a promise. Most need none, and are submitted within their call.
 */
import type { Clock } from '@odradek/ports';
import { Queue, type Queued } from '../queue.ts';
import type { MaybePromise } from '../waiting.ts';
import { RECORDS_PER_TURN } from '../work-budget.ts';

interface WaitingCall extends Queued<WaitingCall> {
  readonly prepared: unknown;
  submit(prepared: unknown): void;
  reject(error: unknown): void;
}

const ignore = (): void => {};

export class CallOrder {
  readonly #ready: Promise<void>;
  readonly #clock: Clock;
  /** By `TOPIC|ROOM`. A line exists only while a call waits in it. */
  readonly #lines = new Map<string, Queue<WaitingCall>>();
  #isReady = false;

  /** No write is submitted before `ready` has resolved. */
  constructor(ready: Promise<void>, clock: Clock) {
    this.#ready = ready;
    this.#clock = clock;
    ready.then(() => (this.#isReady = true), ignore);
  }

  /** Calls `submit` with the value of `prepared`, after those of the earlier calls. It may throw what `submit` throws. */
  run<Prepared, Result>(
    topic: string,
    room: string,
    prepared: MaybePromise<Prepared>,
    submit: (prepared: Prepared) => Promise<Result>,
  ): Promise<Result> {
    const isBehindOthers = this.#lines.size > 0 && this.#lines.has(`${topic}|${room}`);
    if (this.#isReady && !isBehindOthers && !(prepared instanceof Promise)) return submit(prepared);
    // Its failure is reported when it is the call's turn.
    if (prepared instanceof Promise) prepared.catch(ignore);
    return new Promise((resolve, reject) =>
      this.#join(`${topic}|${room}`, {
        prepared,
        submit: (value) => resolve(submit(value as Prepared)),
        reject,
      }),
    );
  }

  #join(name: string, call: WaitingCall): void {
    const line = this.#lines.get(name) ?? new Queue<WaitingCall>();
    line.push(call);
    if (this.#lines.has(name)) return;
    this.#lines.set(name, line);
    void this.#submitAll(name, line);
  }

  async #submitAll(name: string, line: Queue<WaitingCall>): Promise<void> {
    for (let count = 1; line.size > 0; count++) {
      const call = line.shift()!;
      try {
        const prepared = await call.prepared;
        if (!this.#isReady) await this.#ready;
        call.submit(prepared);
      } catch (error) {
        call.reject(error);
      }
      if (count % RECORDS_PER_TURN === 0)
        await new Promise<void>((resolve) => this.#clock.setTimeout(resolve, 0));
    }
    this.#lines.delete(name);
  }
}
