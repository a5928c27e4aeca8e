/** Runs election.machine.ts with Web Locks. Each kind of work keeps its own messages, which earlier versions speak too. */
import { Lifecycle } from '@odradek/client/lifecycle';
import { backoffMs } from '@odradek/ports';
import type { Clock, TimerHandle } from '@odradek/ports';
import { electionMachine } from './election.machine.ts';
import { whenAborted } from './tab-channel.ts';

export interface ElectionOptions {
  readonly clock: Clock;
  readonly lock: string;
  /** Held by the one tab that decides whether the leader hangs. */
  readonly stealLock?: string;
  /** How long a tab is content with the last sign of life. */
  readonly calmMs?: number;
  /** The longest pause after the work has failed. */
  readonly restMsMax?: number;
  /** Asks the leader for a sign of life. The owner calls `heard` for each one. */
  ask(): void;
  /** Works until `signal` is aborted. The tab gives up the lock when the result settles. */
  work(signal: AbortSignal, ready: () => void): Promise<unknown>;
}

const CALM_MS = 1_500;
/** Hidden tabs answer as quickly as others. */
const ANSWER_MS = 2_000;
const LAST_ANSWER_MS = 1_000;

export class Election {
  /** `error` tells why the work has failed last. */
  readonly status = new Lifecycle(
    electionMachine,
    { error: undefined as unknown },
    {
      rest: () => this.#rest(),
      queue: () => this.#queue(),
      ask: () => this.#ask(ANSWER_MS),
      takeTurn: () => this.#takeTurn(),
      endTurn: () => this.#turn?.abort(),
      steal: () => this.#request(true),
      work: () => void (this.#working = this.#work()),
      stopWork: () => this.#term?.abort(),
      leave: () => this.#leave(),
    },
  );
  readonly #options: ElectionOptions;
  /** Their aborts end the request for the lock, the hold of the second lock, and the work. */
  #candidacy: AbortController | undefined;
  #turn: AbortController | undefined;
  #term: AbortController | undefined;
  #working: Promise<void> | undefined;
  #timer: TimerHandle | undefined;
  #failures = 0;

  constructor(options: ElectionOptions) {
    this.#options = options;
    this.status.send('time.elapsed');
  }

  heard(): void {
    this.status.send('leader.heard');
  }

  /** Ends this tab's work, and queues again. */
  resign(): void {
    this.status.send('resign.requested');
  }

  /** @param isAbrupt - gives up the lock at once, for a page that is about to be frozen */
  async close(isAbrupt = false): Promise<void> {
    this.status.send('close.requested');
    if (isAbrupt) this.#leave();
    await this.#working;
  }

  #rest(): void {
    const backoff = { firstMs: 1_000, maxMs: this.#options.restMsMax ?? 30_000 };
    this.#leave();
    if (this.#failures === 0) this.status.send('time.elapsed');
    else this.#after(backoffMs(backoff, this.#failures - 1));
  }

  #queue(): void {
    this.#after(this.#options.calmMs ?? CALM_MS);
    if (this.#candidacy !== undefined) return;
    this.#request(false);
    this.#options.ask();
  }

  #ask(answerMs: number): void {
    this.#after(answerMs);
    this.#options.ask();
  }

  #takeTurn(): void {
    const { lock, stealLock = `${lock}/steal` } = this.#options;
    const { signal } = (this.#turn = new AbortController());
    this.#after(undefined);
    navigator.locks
      .request(stealLock, { ifAvailable: true }, (held) => {
        if (signal.aborted) return undefined;
        if (held === null) this.heard();
        else this.#ask(LAST_ANSWER_MS);
        return whenAborted(signal);
      })
      .catch(() => this.heard());
  }

  #request(steal: boolean): void {
    this.#candidacy?.abort();
    const { signal } = (this.#candidacy = new AbortController());
    navigator.locks
      // A request that steals cannot be aborted.
      .request(this.#options.lock, steal ? { steal } : { signal }, () => {
        if (!signal.aborted) this.status.send('lock.granted');
        return whenAborted(signal);
      })
      .catch(() => {
        if (signal.aborted) return;
        // A browser that refuses the lock is not asked again at once.
        if (this.#term === undefined) this.#failures += 1;
        this.status.send('lock.lost');
      });
  }

  async #work(): Promise<void> {
    const { signal } = (this.#term = new AbortController());
    try {
      await this.#options.work(signal, () => {
        this.#failures = 0;
        this.status.send('work.ready', { error: undefined });
      });
      this.status.send('work.ended');
    } catch (error) {
      if (!signal.aborted) this.#failures += 1;
      this.status.send('work.ended', signal.aborted ? {} : { error });
    }
  }

  #leave(): void {
    this.#after(undefined);
    for (const each of [this.#term, this.#candidacy]) each?.abort();
    this.#term = this.#candidacy = undefined;
  }

  /** Replaces the timer, or only ends it. */
  #after(delayMs: number | undefined): void {
    const { clock } = this.#options;
    if (this.#timer !== undefined) clock.clearTimeout(this.#timer);
    if (delayMs !== undefined)
      this.#timer = clock.setTimeout(() => this.status.send('time.elapsed'), delayMs);
  }
}
