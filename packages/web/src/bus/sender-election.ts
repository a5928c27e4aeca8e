/**
 * A site can be open in several browser tabs, and each tab can publish records for a remote server (the `upstream`
 * option of `openBus`). Only one tab, the sender, uploads these records. This module elects the sender with a Web Lock.
 * If the sender hangs, another tab steals the lock.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import { AuthenticationFailed } from '@odradek/client';
import { SenderFenced } from '@odradek/client/outbox';
import type { OutboxSender } from '@odradek/client/outbox';

export interface SenderElectionOptions {
  /** The name of the bus. */
  readonly name: string;
  readonly clock: Clock;
  readonly begin: () => OutboxSender;
  /** Returns how many records were sent or refused, or undefined if no record is waiting. */
  readonly progress: () => number | undefined;
  readonly changed: () => void;
}

/** The options of `TabBus.resume`. */
export interface ResumeOptions {
  /**
   * If the `upstream` address now leads to a different cluster than before, sending stops with the error OtherCluster.
   * Set this option to send the records to the new cluster. The outbox then reports the notice `clusterChanged`.
   */
  readonly acceptCluster?: boolean;
}

/** Why records are not sent. An unreachable server alone is not reported here: both fields then stay undefined. */
export interface SenderProblems {
  /** If an error has stopped the sending, this is the error as text. Call `resume` to continue sending. */
  readonly stalled: string | undefined;
  /**
   * While the server rejects the credentials, this is the error message. Sending continues as soon as the server
   * accepts them.
   */
  readonly unauthenticated: string | undefined;
}

type SenderMessage =
  | { readonly type: 'whoSends' }
  | ({ readonly type: 'sends' } & SenderProblems)
  | ({ readonly type: 'resume' } & ResumeOptions)
  /** For the mirror, which copies topics of the server (start-mirror.ts). */
  | { readonly type: 'topicFound'; readonly topic: string };

const NO_PROBLEMS: SenderProblems = { stalled: undefined, unauthenticated: undefined };
const CHECK_MS = 2_000;
/** How long the sending tab may take to answer. Hidden tabs receive messages as quickly as others. */
const ANSWER_MS = 2_000;
const RETRY_MS = 1_000;

export class SenderElection {
  readonly #options: SenderElectionOptions;
  readonly #lock: string;
  readonly #channel: BroadcastChannel;
  readonly #closing = new AbortController();
  readonly #waits = new Map<TimerHandle, () => void>();
  readonly #ended: Promise<unknown>;
  #sender: OutboxSender | undefined;
  /** Ends the current sender. */
  #end: () => void = () => {};
  #problems = NO_PROBLEMS;
  #answers = 0;

  constructor(options: SenderElectionOptions) {
    this.#options = options;
    this.#lock = `odradek/${options.name}/outbox`;
    this.#channel = new BroadcastChannel(this.#lock);
    this.#channel.addEventListener('message', ({ data }) => this.#receive(data as SenderMessage));
    this.#broadcast({ type: 'whoSends' });
    globalThis.addEventListener('online', this.#reachable);
    this.#ended = Promise.all([this.#queue(), this.#watch()]);
  }

  get problems(): SenderProblems {
    return this.#problems;
  }

  resume(options: ResumeOptions = {}): void {
    this.#sender?.resume(options);
    this.#broadcast({ type: 'resume', ...options });
  }

  /** Tells the mirror that the server has this topic. */
  announce(topic: string): void {
    this.#broadcast({ type: 'topicFound', topic });
  }

  /** Starts a new sender, which reads the journal again. */
  restart(): void {
    this.#end();
  }

  async close(): Promise<void> {
    globalThis.removeEventListener('online', this.#reachable);
    this.#closing.abort();
    for (const [timer, done] of this.#waits) {
      this.#options.clock.clearTimeout(timer);
      done();
    }
    await this.#ended;
    this.#channel.close();
  }

  readonly #reachable = (): void => this.#sender?.reachable();

  async #queue(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) if (!(await this.#hold({ signal }))) await this.#pause(RETRY_MS);
  }

  /**
   * Checks whether the elected tab still works, if records wait for too long. A tab that hangs or is frozen does not
   * answer, but keeps the lock. So this tab takes the lock away and starts to send. For a moment both tabs may send.
   * The outbox, which is the log of these records, notices that there are two senders, and stops one of them.
   */
  async #watch(): Promise<void> {
    const { progress } = this.#options;
    for (let before = progress(); !this.#closing.signal.aborted; before = progress()) {
      await this.#pause(CHECK_MS);
      if (this.#sender !== undefined || before === undefined || progress() !== before) continue;
      const answers = this.#answers;
      this.#broadcast({ type: 'whoSends' });
      await this.#pause(ANSWER_MS);
      if (this.#answers === answers && this.#sender === undefined && !this.#closing.signal.aborted)
        await this.#hold({ steal: true });
    }
  }

  /**
   * Sends while this tab holds the lock. Resolves with false if it did not get the lock, or if another tab took the
   * lock away.
   */
  async #hold(options: LockOptions): Promise<boolean> {
    const lost = new AbortController();
    try {
      await navigator.locks.request(this.#lock, options, () => this.#send(lost.signal));
      return true;
    } catch {
      lost.abort();
      return false;
    }
  }

  async #send(lost: AbortSignal): Promise<void> {
    // A request that steals the lock cannot be aborted. So this tab may have closed in the meantime.
    if (this.#closing.signal.aborted) return;
    const sender = this.#options.begin();
    this.#sender = sender;
    this.#setProblems(NO_PROBLEMS);
    this.#broadcast({ type: 'sends', ...NO_PROBLEMS });
    await new Promise<void>((resolve) => {
      this.#end = resolve;
      for (const signal of [lost, this.#closing.signal])
        signal.addEventListener('abort', () => resolve());
      sender.actor.subscribe(({ value, context: { error } }) => {
        if (error instanceof SenderFenced) return resolve();
        this.#report({
          stalled: value === 'stalled' ? String(error) : undefined,
          unauthenticated: error instanceof AuthenticationFailed ? error.message : undefined,
        });
      });
    });
    this.#sender = undefined;
    await sender.close();
  }

  #report(problems: SenderProblems): void {
    const { stalled, unauthenticated } = this.#problems;
    if (problems.stalled === stalled && problems.unauthenticated === unauthenticated) return;
    this.#setProblems(problems);
    this.#broadcast({ type: 'sends', ...problems });
  }

  #setProblems(problems: SenderProblems): void {
    this.#problems = problems;
    this.#options.changed();
  }

  #receive(message: SenderMessage): void {
    switch (message.type) {
      case 'sends':
        this.#answers += 1;
        return this.#setProblems({
          stalled: message.stalled,
          unauthenticated: message.unauthenticated,
        });
      case 'whoSends':
        if (this.#sender !== undefined) this.#broadcast({ type: 'sends', ...this.#problems });
        return;
      case 'resume':
        return this.#sender?.resume(message);
      case 'topicFound':
    }
  }

  #broadcast(message: SenderMessage): void {
    this.#channel.postMessage(message);
  }

  #pause(delayMs: number): Promise<void> {
    if (this.#closing.signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        this.#waits.delete(timer);
        resolve();
      };
      const timer = this.#options.clock.setTimeout(done, delayMs);
      this.#waits.set(timer, done);
    });
  }
}
