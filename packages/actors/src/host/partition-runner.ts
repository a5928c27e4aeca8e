/** Keeps a partition running. After any failure it forgets what is in memory, and begins a new term from the log. */
import { BrokerError, DeliveryTimedOut, OutcomeUnknown } from '@odradek/client';
import { AbortSource, backoffMs, isFenced, isRetriable, pause } from '@odradek/client/internals';
import { messageOf } from '@odradek/ports/errors';
import { ActorError } from '../errors.ts';
import type { HostedPartition } from './api.ts';
import type { KindContext } from './context.ts';
import { StaleIndex } from './state-log.ts';
import { Term, type Lessons } from './term.ts';

const FAILURES_BEFORE_REPORT = 5;
const RETRY = { timeoutMs: Infinity, backoffMs: 100, backoffMaxMs: 5000 };

export class PartitionRunner {
  readonly partition: number;
  readonly #context: KindContext;
  readonly #stopping = new AbortSource();
  readonly #lessons: Lessons = { isIndexStale: false, singleSteps: 0, refusal: undefined };
  readonly #ended: Promise<void>;
  #term: Term | undefined;
  #earlierSteps = 0;

  constructor(context: KindContext, partition: number) {
    this.#context = context;
    this.partition = partition;
    this.#ended = this.#run();
  }

  get nextDueMs(): number {
    return this.#term?.nextDueMs ?? Infinity;
  }

  get hasRunningEffects(): boolean {
    return this.#term?.hasRunningEffects ?? false;
  }

  describe(): HostedPartition {
    const term = this.#term;
    return {
      kind: this.#context.kind.name,
      partition: this.partition,
      isRunning: term !== undefined,
      actors: term?.actors ?? 0,
      actorsInMemory: term?.actorsInMemory ?? 0,
      actorsWaiting: term?.actorsWaiting ?? 0,
      storedSteps: this.#earlierSteps + (term?.storedSteps ?? 0),
    };
  }

  isIdleAt(eventOffset: number): boolean {
    return this.#term?.isIdleAt(eventOffset) ?? false;
  }

  wake(): void {
    this.#term?.wake();
  }

  /** Never rejects. */
  stop(): Promise<void> {
    this.#stopping.abort(undefined);
    return this.#ended;
  }

  async #run(): Promise<void> {
    const { cluster, kind, report } = this.#context;
    const signal = this.#stopping;
    for (let failures = 0; !signal.aborted && !cluster.isClosed; failures++) {
      const before = this.#earlierSteps;
      try {
        await this.#runTerm();
      } catch (cause) {
        if (signal.aborted || cluster.isClosed) return;
        if (this.#earlierSteps > before) failures = 0;
        this.#lessons.isIndexStale ||= cause instanceof StaleIndex;
        if (failures >= FAILURES_BEFORE_REPORT || !isPassing(cause))
          report(
            new ActorError(
              `the actors of ${kind.name} in partition ${this.partition} wait: ${messageOf(cause)}`,
              { cause },
            ),
          );
        await pause(cluster.host, backoffMs(cluster.host, RETRY, failures), signal).catch(() => {});
      }
    }
  }

  async #runTerm(): Promise<void> {
    const term = await Term.begin(this.#context, this.partition, this.#lessons, this.#stopping);
    this.#term = term;
    try {
      await term.run();
    } finally {
      this.#term = undefined;
      this.#earlierSteps += term.storedSteps;
      await term.close();
    }
  }
}

/** What takeovers and failing brokers cause. */
const isPassing = (error: unknown): boolean =>
  isFenced(error) ||
  isRetriable(error) ||
  error instanceof StaleIndex ||
  error instanceof OutcomeUnknown ||
  error instanceof DeliveryTimedOut ||
  (error instanceof BrokerError && error.errorName.includes('TXN'));
