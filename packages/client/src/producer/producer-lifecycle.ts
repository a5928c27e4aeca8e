/**
 * Obtains the producer id that an idempotent producer needs, and replaces the id when the brokers no longer accept it.
 * The state machine in producer.machine.ts decides when to request an id, and this file sends the request.
 */
import type { TimerHandle } from '@odradek/ports';
import { initProducerIdApi } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { ClientClosed, UnsupportedApi, asError, check, isRetriable } from '../errors/errors.ts';
import { Lifecycle } from '../machines/lifecycle.ts';
import { backoffMs } from '../errors/retry.ts';
import { producerMachine } from './producer.machine.ts';
import type {
  Identity,
  ProducerContext,
  ProducerEffect,
  ProducerEvent,
  ProducerState,
  ProducerTag,
} from './producer.machine.ts';

export interface ProducerLifecycleEffects {
  /** There may be something to send. */
  wake(): void;
  /** The producer can send nothing any more. */
  failEverything(reason: Error): void;
}

export type ProducerStatus = Lifecycle<
  ProducerState,
  ProducerEvent,
  ProducerEffect,
  ProducerTag,
  ProducerContext
>;

export class ProducerLifecycle {
  readonly status: ProducerStatus;
  readonly #cluster: Cluster;
  readonly #isIdempotent: boolean;
  #pause: TimerHandle | undefined;

  constructor(cluster: Cluster, isIdempotent: boolean, effects: ProducerLifecycleEffects) {
    this.#cluster = cluster;
    this.#isIdempotent = isIdempotent;
    this.status = new Lifecycle(
      producerMachine,
      { identity: undefined, failures: 0, error: undefined },
      {
        requestIdentity: () => void this.#requestIdentity(),
        startPause: () => {
          this.#startPause();
          effects.wake();
        },
        cancelPause: () => cluster.host.clock.clearTimeout(this.#pause!),
        sendWhatIsReady: () => effects.wake(),
        // Runs later, because a rejected caller may send again.
        failEverything: () =>
          void Promise.resolve().then(() => effects.failEverything(this.refusal())),
      },
    );
  }

  get identity(): Identity | undefined {
    return this.status.getSnapshot().context.identity;
  }

  /** Whether batches may be sent now. Asks for a producer id if there is none. */
  maySend(): boolean {
    if (!this.#isIdempotent) return !this.status.hasTag('fenced');
    if (this.identity !== undefined) return this.status.hasTag('sends');
    this.status.send('identity.needed');
    return false;
  }

  loseIdentity(): void {
    this.status.send('identity.lost', { identity: undefined });
  }

  fence(error: unknown): void {
    this.status.send('producer.fenced', { error });
  }

  /** The error with which `send` rejects now. */
  refusal(): Error {
    return this.status.hasTag('fenced')
      ? asError(this.status.getSnapshot().context.error)
      : new ClientClosed('the producer is closed');
  }

  #startPause(): void {
    const { host, retry } = this.#cluster;
    const { failures } = this.status.getSnapshot().context;
    this.#pause = host.clock.setTimeout(
      () => this.status.send('pause.elapsed'),
      backoffMs(host, retry, failures - 1),
    );
  }

  async #requestIdentity(): Promise<void> {
    try {
      const identity = await this.#askIdentity();
      this.status.send('identity.given', { identity, failures: 0, error: undefined });
    } catch (error) {
      if (!isRetriable(error) || this.#cluster.isClosed) this.fence(error);
      else {
        const failures = this.status.getSnapshot().context.failures + 1;
        this.status.send('identity.postponed', { failures, error });
      }
    }
  }

  async #askIdentity(): Promise<Identity> {
    try {
      const { errorCode, producerId, producerEpoch } = await this.#cluster.askAny(
        initProducerIdApi,
        { transactionalId: null, transactionTimeoutMs: 0 },
      );
      check(errorCode, { api: 'InitProducerId' });
      return { producerId, producerEpoch };
    } catch (cause) {
      if (cause instanceof UnsupportedApi)
        throw new UnsupportedApi(`${cause.message}: set \`idempotent: false\``, { cause });
      throw cause;
    }
  }
}
