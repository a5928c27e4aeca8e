/**
 * Converts the large messages of a server in steps, between which other clients are served. It converts one message at
 * a time, because a half-converted message can need fifty times its bytes. The clients take turns.
 */
import type { WorkSlices } from '@odradek/ports';
import { UNCONVERTED_BYTES_MAX } from './limits.ts';
import { atOnce, type Stepwise } from './values/pace.ts';

export interface Conversion<T, R> {
  /** The memory that the conversion keeps while it waits. */
  readonly sizeBytes: number;
  /** The first generator may be abandoned after one step, and a second one begun. So it must have no lasting effect. */
  readonly begin: () => Stepwise<T>;
  /** Gets the result, before the next large message is begun. */
  readonly use: (converted: T) => R | Promise<R>;
}

interface Job {
  readonly bytes: number;
  readonly steps: Stepwise<void>;
}

/** Counted for each waiting conversion, so that their number has a limit, too. */
const OVERHEAD_BYTES = 1_024;

export class Conversions {
  readonly #work: WorkSlices;
  /** By client, in the order of their turns. The first job of the first client is being converted. */
  readonly #jobs = new Map<object, Job[]>();
  #bytes = 0;

  constructor(work: WorkSlices) {
    this.#work = work;
  }

  /** Returns what `use` returns. If the message needs several steps, the result is a promise. */
  run<T, R>(client: object, conversion: Conversion<T, R>): R | Promise<R> {
    const steps = conversion.begin();
    const first = steps.next();
    if (first.done === true) return conversion.use(first.value);
    const bytes = conversion.sizeBytes + OVERHEAD_BYTES;
    // A delay for the other clients is better than a refused message.
    if (this.#bytes + bytes > UNCONVERTED_BYTES_MAX) return conversion.use(atOnce(steps));
    return new Promise<R>((resolve, reject) =>
      this.#add(client, { bytes, steps: stepsOf(conversion, resolve, reject) }),
    );
  }

  #add(client: object, job: Job): void {
    const jobs = this.#jobs.get(client) ?? [];
    jobs.push(job);
    this.#jobs.set(client, jobs);
    this.#bytes += job.bytes;
    // Not within this call, because the caller may be in a step, even in one of this task.
    void Promise.resolve().then(() => this.#work.run(this.#task));
  }

  readonly #task = (): boolean => {
    const [first] = this.#jobs;
    if (first === undefined) return false;
    const [client, jobs] = first;
    if (jobs[0]!.steps.next().done !== true) return true;
    this.#bytes -= jobs.shift()!.bytes;
    this.#jobs.delete(client);
    if (jobs.length > 0) this.#jobs.set(client, jobs);
    return this.#jobs.size > 0;
  };
}

function* stepsOf<T, R>(
  { begin, use }: Conversion<T, R>,
  resolve: (result: R | Promise<R>) => void,
  reject: (error: unknown) => void,
): Stepwise<void> {
  try {
    const converted = yield* begin();
    yield;
    resolve(use(converted));
  } catch (error) {
    reject(error);
  }
}
