/** `odradek produce`: reads records from standard input and sends them to a topic in large batches. */
import { Producer } from '@odradek/client';
import type { Delivery, ProducerRecord } from '@odradek/client';
import type { ConnectOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { interruptible } from '../../host/interruption.ts';
import { formatBytes, plural, printMessage, suggest } from '../../output/messages.ts';
import { Progress } from '../../output/progress.ts';
import { producerSettings } from '../../arguments/producer-options.ts';
import type { SendOptions } from '../../arguments/producer-options.ts';
import { recordsFrom } from './record-source.ts';
import type { SourceOptions } from './record-source.ts';
import { EXIT_OK } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface ProduceOptions extends ConnectOptions, SendOptions, SourceOptions {
  /** False with --no-create. */
  readonly create: boolean;
  readonly json?: boolean;
}

/** Leaves room below the broker's default message.max.bytes of 1 MiB, which limits the encoded batch. */
const BATCH_BYTES_MAX = 512 * 1024;
const BATCH_RECORDS_MAX = 10_000;
/** Unacknowledged batches. At this limit, reading stdin pauses. */
const IN_FLIGHT_MAX = 4;
/** A shorter run prints no throughput. */
const FIGURES_FROM_MS = 1000;

export async function produce(
  world: World,
  topic: string,
  options: ProduceOptions,
): Promise<number> {
  const source = recordsFrom(world, options);
  return withCluster(world, options, (cluster) =>
    interruptible(world, async (signal) => {
      const producer = new Producer(cluster, {
        mayCreateTopics: options.create,
        batchBytes: BATCH_BYTES_MAX,
        deliveryTimeoutMs: cluster.retry.timeoutMs,
        ...producerSettings(options),
      });
      if (world.stdin.isTerminal && !options.tombstone)
        await printMessage(
          world,
          options.format === undefined || options.format === 'text' || options.format === 'bytes'
            ? 'type one record per line; Ctrl-D ends the input'
            : 'type one JSON record per line; Ctrl-D ends the input',
        );
      const sending = new Sending(world, producer, topic, options.json ?? false);
      try {
        await sending.all(source, signal);
      } finally {
        await sending.progress.end();
      }
      if (!options.json) await printMessage(world, summary(sending, topic));
      await suggest(world, `odradek tail ${topic}`);
      return EXIT_OK;
    }),
  );
}

class Sending {
  count = 0;
  bytes = 0;
  readonly progress: Progress;
  readonly #world: World;
  readonly #producer: Producer;
  readonly #topic: string;
  readonly #isJson: boolean;
  readonly #inFlight: Promise<void>[] = [];

  constructor(world: World, producer: Producer, topic: string, isJson: boolean) {
    this.#world = world;
    this.#producer = producer;
    this.#topic = topic;
    this.#isJson = isJson;
    this.progress = new Progress(world);
  }

  /**
   * Sends records until the source ends or the signal is aborted. Batches that the producer received before the abort
   * are still sent.
   */
  async all(
    source: AsyncIterable<readonly ProducerRecord[]> | Iterable<readonly ProducerRecord[]>,
    signal: AbortSignal,
  ): Promise<void> {
    const reading = async (): Promise<void> => {
      for await (const records of source) {
        if (signal.aborted) return;
        for (const batch of batchesOf(records)) await this.#send(batch);
      }
    };
    try {
      await Promise.race([reading(), aborted(signal)]);
    } finally {
      // If the source fails, the records before the failure are still sent and counted.
      await Promise.all(this.#inFlight);
    }
  }

  async #send(records: readonly ProducerRecord[]): Promise<void> {
    if (this.#inFlight.length >= IN_FLIGHT_MAX) {
      // Removed only when it is sent, so that `all` also waits for this batch after an abort.
      await this.#inFlight[0];
      this.#inFlight.shift();
    }
    const sent = this.#producer.send(this.#topic, records).then(async (deliveries) => {
      this.count += records.length;
      this.bytes += records.reduce((total, record) => total + sizeOf(record), 0);
      this.progress.update(
        () => `${plural(this.count, 'record')} to ${this.#topic} (${formatBytes(this.bytes)})`,
      );
      if (this.#isJson) await printDeliveries(this.#world, this.#topic, deliveries);
    });
    // `sent` is awaited later. Without this handler, an early failure would be an unhandled rejection.
    sent.catch(() => {});
    this.#inFlight.push(sent);
  }
}

function summary({ count, bytes, progress }: Sending, topic: string): string {
  const text = `${plural(count, 'record')} to ${topic}`;
  const seconds = progress.elapsedMs / 1000;
  if (progress.elapsedMs < FIGURES_FROM_MS) return text;
  return `${text} in ${seconds.toFixed(1)} s (${Math.round(count / seconds)} records/s, ${formatBytes(bytes / seconds)}/s)`;
}

const printDeliveries = (
  world: World,
  topic: string,
  deliveries: readonly Delivery[],
): Promise<void> =>
  world.stdout.write(
    deliveries
      .map(
        ({ partition, baseOffset, recordCount }) =>
          `${JSON.stringify({ topic, partition, offset: baseOffset, records: recordCount })}\n`,
      )
      .join(''),
  );

/** Splits records that were read together into batches that brokers accept. */
function* batchesOf(
  records: readonly ProducerRecord[],
): Generator<readonly ProducerRecord[], void, undefined> {
  let batch: ProducerRecord[] = [];
  let bytes = 0;
  for (const record of records) {
    const size = sizeOf(record);
    if (batch.length > 0 && (bytes + size > BATCH_BYTES_MAX || batch.length >= BATCH_RECORDS_MAX)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(record);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

const sizeOf = ({ key, value }: ProducerRecord): number =>
  (key?.length ?? 0) + (value?.length ?? 0);

const aborted = (signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
