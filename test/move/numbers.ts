/**
 * Defines the producer and the consumers that tests run on a topic while `odradek move` moves it to another cluster.
 * The producer writes the numbers 0, 1, 2, … to each partition. The consumers are members of consumer groups, and
 * report missing and repeated numbers.
 */
import { Consumer, Producer } from '@odradek/client';
import type { Cluster, ConsumerOptions } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { until } from '../support/until.ts';

const IN_FLIGHT = 2000;
const SLOW_RECORDS = 50;
const SLOW_PAUSE_MS = 20;

/** Writes 0, 1, 2, … to each partition. */
export class NumberWriter {
  readonly topic: string;
  /** The number of acknowledged records of each partition. */
  readonly counts: number[];
  readonly #producer: Producer;
  #isStopping = false;
  #running: Promise<unknown> = Promise.resolve();

  constructor(cluster: Cluster, topic: string, partitions: number) {
    this.topic = topic;
    this.#producer = new Producer(cluster);
    this.counts = Array.from({ length: partitions }, () => 0);
  }

  /** Writes as fast as possible, until each partition has `count` numbers. */
  async fill(count: number): Promise<void> {
    await Promise.all(
      this.counts.map((_, partition) => this.#write(partition, (n) => n < count, IN_FLIGHT)),
    );
  }

  /** Writes until `stop` is called, with a few records in flight. */
  run(): void {
    this.#running = Promise.all(
      this.counts.map((_, partition) => this.#write(partition, () => !this.#isStopping, 5)),
    );
    this.#running.catch(() => {});
  }

  async progress(count: number): Promise<void> {
    const before = [...this.counts];
    await until(() => this.counts.every((it, partition) => it >= before[partition]! + count));
  }

  /** Rejects if a record was not acknowledged. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
    await this.#producer.close();
  }

  async #write(
    partition: number,
    isWanted: (n: number) => boolean,
    inFlightMax: number,
  ): Promise<void> {
    const inFlight: Promise<unknown>[] = [];
    for (let n = this.counts[partition]!; isWanted(n); n++) {
      const value = utf8Encode(String(n));
      const sent = this.#producer.send(this.topic, { value, partition });
      inFlight.push(sent.then(() => (this.counts[partition]! += 1)));
      if (inFlight.length >= inFlightMax) await Promise.all(inFlight.splice(0));
    }
    await Promise.all(inFlight);
  }
}

/** Reads numbers in a group. Each partition must deliver 0, 1, 2, … without a gap or a repetition. */
export class NumberReader {
  readonly name: string;
  readonly next: number[];
  readonly problems: string[] = [];
  isSlow = false;
  readonly #consumer: Consumer;
  readonly #stop = new AbortController();
  #running: Promise<void> = Promise.resolve();

  constructor(
    cluster: Cluster,
    partitions: number,
    options: ConsumerOptions & { readonly group: string },
  ) {
    this.name = options.group;
    this.next = Array.from({ length: partitions }, () => 0);
    this.#consumer = new Consumer(cluster, { from: 'earliest', ...options });
  }

  /** The number of partitions that the group has assigned to this consumer. */
  get partitions(): number {
    return this.#consumer.assignment.length;
  }

  run(topic: string): void {
    this.#running = this.#read(topic).catch((error: unknown) => {
      if (!this.#stop.signal.aborted) this.problems.push(String(error));
    });
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running;
    await this.#consumer.close();
  }

  async #read(topic: string): Promise<void> {
    await this.#consumer.subscribe([topic]);
    for (;;) {
      const maxRecords = this.isSlow ? SLOW_RECORDS : Infinity;
      const batch = await this.#consumer.poll(this.#stop.signal, { maxRecords });
      for (const record of batch!.records) {
        const { partition, offset, value } = record;
        const n = Number(utf8Decode(value!));
        const expected = this.next[partition]!;
        if (n !== expected && this.problems.length < 5)
          this.problems.push(`${partition}: ${n} instead of ${expected} at offset ${offset}`);
        this.next[partition] = n + 1;
        this.#consumer.finished(record);
      }
      if (this.isSlow) await new Promise((resolve) => setTimeout(resolve, SLOW_PAUSE_MS));
    }
  }
}
