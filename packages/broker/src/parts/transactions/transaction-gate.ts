/**
 * Decides when a transactional batch may be appended to a partition. When a transaction first writes to a partition,
 * the batch waits until the transaction coordinator confirms that the partition belongs to the transaction. Later
 * requests with the same transactional id wait, too, so that the batches stay in order.
 */
import type { ProducerIdentity } from '@odradek/coordinator/transactions';
import { ErrorCode, producerEpoch, producerId } from '@odradek/protocol';
import type { PartitionReplica } from '@odradek/replication';
import type { CoordinatorProxy } from './coordinator-proxy.ts';
import type { Refusals } from '../../produce/transactional-producers.ts';

/** A producer and the partition it writes to. */
export interface PartitionProducer extends ProducerIdentity {
  readonly replica: PartitionReplica;
}

export interface Admission {
  readonly transactionalId: string;
  /** See `PartitionCheck`. */
  readonly isAdding: boolean;
  /** The producers and partitions of the request. They are read again after earlier requests are finished. */
  producers(): readonly PartitionProducer[];
  /** Called when the request has to wait. It must copy data that is valid only during this turn of the event loop. */
  copyRecords(): void;
}

const NO_REFUSALS: Refusals = new Map();

export class TransactionGate {
  readonly #proxy: Pick<CoordinatorProxy, 'confirm'>;
  /** By transactional id: resolves when all earlier requests are appended or refused. */
  readonly #pending = new Map<string, Promise<void>>();

  constructor(proxy: Pick<CoordinatorProxy, 'confirm'>) {
    this.#proxy = proxy;
  }

  /**
   * Calls `append` in the same turn of the event loop in which the coordinator's answer is known to be valid, so that
   * no transaction marker can come between them.
   */
  admit<Answer>(
    admission: Admission,
    append: (refusals: Refusals) => Answer | Promise<Answer>,
  ): Answer | Promise<Answer> {
    const { transactionalId, producers, copyRecords } = admission;
    const before = this.#pending.get(transactionalId);
    // Batches in confirmed partitions do not wait.
    if (before === undefined && producers().every(isInTransaction)) return append(NO_REFUSALS);
    copyRecords();
    let answer: Answer | Promise<Answer>;
    const admitting = (async () => {
      await before;
      for (;;) {
        const unconfirmed = producers().filter((it) => !isInTransaction(it));
        const ended = unconfirmed.map(endedTransactionsOf);
        const refusals = await this.#ask(admission, unconfirmed);
        // If a transaction ended during the request, the answer may refer to that transaction. Then the coordinator
        // is asked again.
        if (unconfirmed.every((it, index) => endedTransactionsOf(it) === ended[index])) {
          answer = append(refusals);
          return;
        }
      }
    })();
    const settled = admitting.catch(() => {});
    this.#pending.set(transactionalId, settled);
    void settled.then(() => {
      if (this.#pending.get(transactionalId) === settled) this.#pending.delete(transactionalId);
    });
    return admitting.then(() => answer);
  }

  async #ask(
    { transactionalId, isAdding }: Admission,
    unconfirmed: readonly PartitionProducer[],
  ): Promise<Refusals> {
    const [first] = unconfirmed;
    if (first === undefined) return NO_REFUSALS;
    const { producerId: id, producerEpoch: epoch } = first;
    const codes = await this.#proxy.confirm({
      transactionalId,
      producerId: id,
      producerEpoch: epoch,
      partitions: unconfirmed.map(({ replica: { topic, partition } }) => ({ topic, partition })),
      isAdding,
    });
    const codeOf = (it: PartitionProducer, index: number): ErrorCode =>
      it.producerId === id && it.producerEpoch === epoch
        ? codes[index]!
        : // The request to the coordinator did not include this producer.
          ErrorCode.INVALID_PRODUCER_ID_MAPPING;
    return new Map(
      unconfirmed.flatMap((it, index) => {
        const errorCode = codeOf(it, index);
        return errorCode === ErrorCode.NONE ? [] : [[it.replica, errorCode] as const];
      }),
    );
  }
}

/**
 * Whether the partition belongs to the producer's open transaction. Also true when this broker does not lead the
 * partition: the append then returns the error.
 */
const isInTransaction = ({ replica, ...producer }: PartitionProducer): boolean =>
  replica.role !== 'leader' ||
  replica.log!.hasOpenTransaction(
    producerId(producer.producerId),
    producerEpoch(producer.producerEpoch),
  );

const endedTransactionsOf = ({ replica, producerId: id }: PartitionProducer): number =>
  replica.log?.endedTransactions(producerId(id)) ?? 0;
