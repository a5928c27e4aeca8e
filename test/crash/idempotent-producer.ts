/**
 * An idempotent producer for tests that restart the broker. After a restart, the producer repeats the unanswered
 * requests in the original order, with the same sequence numbers. The producer treats every error response as a failure
 * of the test, because a single running broker has no reason to refuse these requests.
 */
import type { Compression, CompressionName, Crc32c } from '@odradek/ports';
import { ErrorCode, buildBatch } from '@odradek/protocol';
import type { Randomness } from '@odradek/protocol/testing';
import { nameOf } from '../support/steps.ts';
import { api } from '../support/wire-api.ts';
import { ConnectionGone, type WireClient } from '../support/wire-client.ts';
import { GuaranteeViolation, type PartitionHistory } from './partition-history.ts';
import { writeValue } from './values.ts';

/**
 * An idempotent client may have five requests in flight: the broker remembers the last five batches of a producer
 * (KIP-98).
 */
const IN_FLIGHT_MAX = 5;

export interface IdempotentProducerOptions {
  /** Identifies the records of this producer. */
  readonly tag: number;
  readonly histories: readonly PartitionHistory[];
  readonly codecs: readonly (CompressionName | undefined)[];
  readonly recordsMax: number;
  readonly valueBytesMax: number;
  /** The longest pause between an answer and the next request. */
  readonly restMs: number;
  readonly randomness: Randomness;
  readonly crc32c: Crc32c;
  readonly compression: Compression;
  /** All producer ids that were assigned so far. None may be assigned twice. */
  readonly producerIds: Set<number>;
}

interface PartitionBatch {
  readonly history: PartitionHistory;
  readonly baseSequence: number;
  readonly count: number;
  readonly keys: readonly string[];
  readonly records: Uint8Array;
}

export class IdempotentProducer {
  readonly #options: IdempotentProducerOptions;
  #producerId = -1;
  #unanswered: (readonly PartitionBatch[])[] = [];
  acknowledgedBatches = 0;
  /** Batches that were sent again although the broker had stored them. */
  duplicates = 0;
  resentRequests = 0;

  constructor(options: IdempotentProducerOptions) {
    this.#options = options;
  }

  /** Produces until the connection closes. */
  async run(client: WireClient): Promise<void> {
    try {
      if (this.#producerId < 0) this.#producerId = await this.#takeId(client);
      this.resentRequests += this.#unanswered.length;
      const ends = new Map(
        this.#options.histories.map((history) => [history, history.highWatermark]),
      );
      const send = async (parts: readonly PartitionBatch[]): Promise<void> => {
        this.#acknowledge(parts, await this.#produce(client, parts), ends);
        this.#unanswered.shift();
      };
      // All unanswered requests are sent again at once, so they keep their order. The answers arrive in the same order.
      let last: Promise<void> = Promise.resolve();
      const slots = this.#unanswered.map((parts) => (last = after(last, send(parts))));
      while (slots.length < IN_FLIGHT_MAX) slots.push(Promise.resolve());
      const sendInOrder = async (first: Promise<void>): Promise<void> => {
        await first;
        while (!client.isClosed) {
          await new Promise((resolve) =>
            setTimeout(resolve, this.#options.randomness.below(this.#options.restMs)),
          );
          if (client.isClosed) return;
          const parts = this.#nextBatches();
          this.#unanswered.push(parts);
          last = after(last, send(parts));
          await last;
        }
      };
      await Promise.all(slots.map(sendInOrder));
    } catch (error) {
      if (!(error instanceof ConnectionGone)) throw error;
    }
  }

  /** Sends the unanswered requests again, and no new ones. */
  async finish(client: WireClient): Promise<void> {
    const ends = new Map(
      this.#options.histories.map((history) => [history, history.highWatermark]),
    );
    for (const parts of [...this.#unanswered]) {
      this.#acknowledge(parts, await this.#produce(client, parts), ends);
      this.#unanswered.shift();
    }
  }

  async #takeId(client: WireClient): Promise<number> {
    const answer = await client.request(api.initProducerId, 4, {
      transactionalId: null,
      transactionTimeoutMs: 60_000,
      producerId: -1,
      producerEpoch: -1,
    });
    if (answer.errorCode !== ErrorCode.NONE)
      throw new GuaranteeViolation(`no producer id: ${nameOf(answer.errorCode)}`);
    if (this.#options.producerIds.has(answer.producerId))
      throw new GuaranteeViolation(`producer id ${answer.producerId} was assigned twice`);
    this.#options.producerIds.add(answer.producerId);
    return answer.producerId;
  }

  async #produce(client: WireClient, parts: readonly PartitionBatch[]) {
    const { responses } = await client.request(api.produce, 9, {
      transactionalId: null,
      acks: -1,
      timeoutMs: 30_000,
      topicData: parts.map(({ history, records }) => ({
        name: history.topic,
        partitionData: [{ index: history.partition, records }],
      })),
    });
    return responses.map((it) => it.partitionResponses[0]!);
  }

  #acknowledge(
    parts: readonly PartitionBatch[],
    answers: readonly {
      readonly errorCode: number;
      readonly baseOffset: number;
      readonly errorMessage: string | null;
    }[],
    ends: ReadonlyMap<PartitionHistory, number>,
  ): void {
    parts.forEach((part, index) => {
      const { history, baseSequence } = part;
      const { errorCode, errorMessage, baseOffset } = answers[index]!;
      if (errorCode !== ErrorCode.NONE) {
        throw new GuaranteeViolation(
          `${history.name}: sequence ${baseSequence} of producer ${this.#producerId}: ${nameOf(errorCode)} ${errorMessage ?? ''}`,
        );
      }
      history.acknowledged(this.#producerId, part, baseOffset, part.keys);
      this.acknowledgedBatches += 1;
      if (baseOffset < ends.get(history)!) this.duplicates += 1;
    });
  }

  /** Creates one batch for each of some random partitions. */
  #nextBatches(): readonly PartitionBatch[] {
    const { histories, randomness } = this.#options;
    const chosen = histories.filter(() => randomness.oneIn(2));
    return (chosen.length === 0 ? [randomness.pick(histories)] : chosen).map((history) =>
      this.#batch(history),
    );
  }

  #batch(history: PartitionHistory): PartitionBatch {
    const { tag, codecs, recordsMax, valueBytesMax, randomness, crc32c, compression } =
      this.#options;
    const baseSequence = history.nextSequenceOf(this.#producerId, tag);
    const count = 1 + randomness.below(recordsMax);
    const keys =
      history.retention === 'compacted'
        ? Array.from({ length: count }, () => `${tag}-${randomness.below(40)}`)
        : [];
    const codec = randomness.pick(codecs);
    const records = buildBatch({
      records: Array.from({ length: count }, (_, index) => ({
        timestampMs: Date.now(),
        key: keys[index] === undefined ? null : new TextEncoder().encode(keys[index]),
        value: writeValue({ tag, sequence: baseSequence + index }, randomness.below(valueBytesMax)),
      })),
      producerId: this.#producerId,
      producerEpoch: 0,
      baseSequence,
      crc32c,
      ...(codec === undefined
        ? {}
        : { compress: { codec, compress: (name, bytes) => compression.compress(name, bytes) } }),
    });
    history.sent(this.#producerId, tag, { baseSequence, count }, keys);
    return { history, baseSequence, count, keys, records };
  }
}

/** Waits for both. If both fail, the error of the earlier one is thrown. */
const after = async (earlier: Promise<void>, later: Promise<void>): Promise<void> => {
  later.catch(() => {});
  await earlier;
  await later;
};
