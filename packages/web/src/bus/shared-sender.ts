/** Each tab can publish records for the server of `upstream`. One elected tab, the sender, uploads those of all. */
import { AuthenticationFailed } from '@odradek/client';
import { SenderFenced } from '@odradek/client/outbox';
import type { OutboxSender } from '@odradek/client/outbox';
import type { Clock } from '@odradek/ports';
import { newMirrorsChannel } from '../mirror/selection.ts';
import { Election } from '../tabs/election.ts';
import { TabChannel, whenAborted } from '../tabs/tab-channel.ts';

export interface SharedSenderOptions {
  /** The name of the bus. */
  readonly name: string;
  readonly clock: Clock;
  /** Is the same in all tabs that have the same `upstream`. */
  readonly address: string;
  readonly begin: () => OutboxSender;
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
  /** A tab of an earlier release does not tell its address. */
  | { readonly type: 'whoSends'; readonly address?: string }
  | ({ readonly type: 'sends' } & SenderProblems)
  | ({ readonly type: 'resume' } & ResumeOptions)
  /** For the mirror, which copies topics of the server (start-mirror.ts). */
  | { readonly type: 'topicFound'; readonly topic: string };

/** A sender that has failed for so long gives way to a tab with another address. outbox-order.ts waits longer. */
const FAILING_MS = 10_000;
const NO_PROBLEMS: SenderProblems = { stalled: undefined, unauthenticated: undefined };

export class SharedSender {
  problems = NO_PROBLEMS;
  readonly election: Election;
  readonly #options: SharedSenderOptions;
  readonly #channel: TabChannel<SenderMessage, SenderMessage>;
  #sender: OutboxSender | undefined;
  #failingSinceMs: number | undefined;

  constructor(options: SharedSenderOptions) {
    const lock = `odradek/${options.name}/outbox`;
    this.#options = options;
    this.#channel = new TabChannel(lock, (message) => this.#receive(message));
    this.election = new Election({
      lock,
      clock: options.clock,
      ask: () => this.#channel.post({ type: 'whoSends', address: options.address }),
      work: (signal, ready) => (ready(), this.#send(signal)),
    });
  }

  resume(options: ResumeOptions = {}): void {
    this.#sender?.resume(options);
    this.#channel.post({ type: 'resume', ...options });
  }

  /** Tells the mirror that the server has this topic. */
  announce(topic: string): void {
    this.#channel.post({ type: 'topicFound', topic });
  }

  async close(): Promise<void> {
    await this.election.close();
    this.#channel.close();
  }

  /** If two tabs send for a moment, the outbox notices that, and stops one of them. */
  async #send(signal: AbortSignal): Promise<void> {
    const sender = (this.#sender = this.#options.begin());
    globalThis.addEventListener('online', () => sender.reachable(), { signal });
    // A new copy may be that of a topic which was created again. Views then must not wait for what was sent to the former one.
    const copies = new BroadcastChannel(newMirrorsChannel(this.#options.name));
    copies.addEventListener('message', () => sender.reachable());
    this.#report(NO_PROBLEMS);
    sender.actor.subscribe(({ value, context: { error } }) => {
      if (signal.aborted) return;
      if (error instanceof SenderFenced) return this.election.resign();
      if (error === undefined) this.#failingSinceMs = undefined;
      else this.#failingSinceMs ??= this.#options.clock.monotonicMs();
      const stalled = value === 'stalled' ? String(error) : undefined;
      const unauthenticated = error instanceof AuthenticationFailed ? error.message : undefined;
      if (stalled !== this.problems.stalled || unauthenticated !== this.problems.unauthenticated)
        this.#report({ stalled, unauthenticated });
    });
    await whenAborted(signal);
    copies.close();
    this.#sender = undefined;
    this.#failingSinceMs = undefined;
    await sender.close();
  }

  #report(problems: SenderProblems): void {
    this.problems = problems;
    this.#options.changed();
    this.#channel.post({ type: 'sends', ...problems });
  }

  /** After a deploy, an old tab may have an address at which no server will ever answer again. */
  #answer(address = this.#options.address): void {
    const failingMs = this.#options.clock.monotonicMs() - (this.#failingSinceMs ?? Infinity);
    this.#channel.post({ type: 'sends', ...this.problems });
    if (address !== this.#options.address && failingMs >= FAILING_MS) this.election.resign();
  }

  #receive(message: SenderMessage): void {
    if (message.type === 'resume') this.#sender?.resume({ acceptCluster: message.acceptCluster });
    if (message.type === 'whoSends' && this.#sender !== undefined) this.#answer(message.address);
    if (message.type !== 'sends') return;
    this.election.heard();
    this.problems = { stalled: message.stalled, unauthenticated: message.unauthenticated };
    this.#options.changed();
  }
}
