/**
 * Runs asynchronous tasks in parallel, up to the limit `concurrency`. A task can have a key, and tasks with the same
 * key run one at a time, in the order in which they were added. Once a task has failed, no more tasks are started.
 */
import type { AbortSignalLike } from '@odradek/ports';
import type { Activity } from './activity.ts';

export class KeyedQueues {
  readonly #concurrency: number;
  readonly #waitingMax: number;
  readonly #activity: Pick<Activity, 'begin' | 'end'> | undefined;
  /** The tasks of each key; the first one is running or ready to run. */
  readonly #queues = new Map<string, (() => Promise<void>)[]>();
  /** The keys whose first task waits because `concurrency` tasks are running. */
  readonly #ready: string[] = [];
  #running = 0;
  #accepted = 0;
  #failure: { readonly error: unknown } | undefined;
  #listeners: (() => void)[] = [];

  /** `activity` counts the running tasks. Between a task and the one that it makes room for, it never counts 0. */
  constructor(
    concurrency: number,
    waitingMax = concurrency * 8,
    activity?: Pick<Activity, 'begin' | 'end'>,
  ) {
    this.#activity = activity;
    this.#concurrency = concurrency;
    this.#waitingMax = waitingMax;
  }

  get failure(): { readonly error: unknown } | undefined {
    return this.#failure;
  }

  get isFull(): boolean {
    return this.#accepted >= this.#concurrency + this.#waitingMax;
  }

  /** Adds a task. A task without a key may run at the same time as any other. */
  add(key: string | undefined, work: () => Promise<void>): void {
    this.#accepted += 1;
    const queueKey = key ?? `\0${this.#nextAnonymous++}`;
    const queue = this.#queues.get(queueKey);
    if (queue !== undefined) {
      queue.push(work);
      return;
    }
    this.#queues.set(queueKey, [work]);
    this.#ready.push(queueKey);
    this.#start();
  }

  #nextAnonymous = 0;

  /** Resolves at the next call of `notify`: when a task has ended, or there are new records. */
  changed(): Promise<void> {
    return new Promise((resolve) => this.#listeners.push(resolve));
  }

  /** Resolves when no task is running, or at the signal. If none has failed, all accepted tasks have run by then. */
  async idle(signal?: AbortSignalLike): Promise<void> {
    const wake = (): void => this.notify();
    const isBusy = (): boolean =>
      this.#running > 0 || (this.#failure === undefined && this.#accepted > 0);
    signal?.addEventListener('abort', wake);
    while (isBusy() && signal?.aborted !== true) await this.changed();
    signal?.removeEventListener('abort', wake);
  }

  #start(): void {
    while (this.#running < this.#concurrency && this.#failure === undefined) {
      const queueKey = this.#ready.shift();
      if (queueKey === undefined) return;
      this.#running += 1;
      this.#activity?.begin();
      void this.#work(queueKey);
    }
  }

  async #work(queueKey: string): Promise<void> {
    const queue = this.#queues.get(queueKey)!;
    try {
      await queue[0]!();
    } catch (error) {
      this.#failure ??= { error };
    }
    queue.shift();
    this.#running -= 1;
    this.#accepted -= 1;
    if (queue.length > 0) this.#ready.push(queueKey);
    else this.#queues.delete(queueKey);
    this.#start();
    this.#activity?.end();
    this.notify();
  }

  /** Wakes all callers of `changed`. */
  notify(): void {
    const listeners = this.#listeners;
    this.#listeners = [];
    for (const notify of listeners) notify();
  }
}
