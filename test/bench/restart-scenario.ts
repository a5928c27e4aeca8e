/**
 * Measures how long a partition goes unread, on average, while the members of a consumer group restart one after
 * another, as in a rolling deployment. The benchmark compares two group protocols: the consumer protocol (KIP-848), and
 * the classic protocol with its best assignor, `cooperative-sticky`.
 */
import { Cluster, Consumer, Producer } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { until } from '../support/until.ts';
import { startKafka } from './apache-kafka.ts';
import { measureInTurns, type Context, type Measurement } from './measurement.ts';
import { odradek } from './programs.ts';
import { createTopic, type Target } from './wire.ts';

type Protocol = 'classic' | 'consumer';

const MEMBERS = 10;
const PARTITIONS = 200;
const ROUNDS_MAX = 2;
const SEND_INTERVAL_MS = 50;
/** A longer pause between two records of a partition counts as time without progress. */
const PAUSE_MS_MAX = 300;
/** The time that a program needs to start again. */
const DOWN_MS = 500;
const SETTLE_MS = 5_000;

export const restarts = async (context: Context): Promise<Measurement[]> => {
  const broker = await odradek(context);
  const kafka = context.peers.has('kafka') ? await startKafka(context) : undefined;
  const sides = (label: string, target: Target) =>
    (['consumer', 'classic'] as const).map((protocol) => ({
      side: `${label}, ${protocol}`,
      measure: () => restartAll(target, protocol),
    }));
  try {
    return await measureInTurns(
      { ...context, rounds: Math.min(context.rounds, ROUNDS_MAX) },
      `restart of ${MEMBERS} members, ${PARTITIONS} partitions: each stood still`,
      'ms',
      [
        ...sides('odradek', broker.target),
        ...(kafka === undefined ? [] : sides('apache kafka', kafka.target)),
      ],
    );
  } finally {
    await broker.stop();
    await kafka?.stop();
  }
};

const connect = (target: Target): Cluster =>
  new Cluster(createClientHost(), { bootstrap: [target] });

let groups = 0;
/** Returns for how many milliseconds a partition was without progress, on average. */
const restartAll = async (target: Target, protocol: Protocol): Promise<number> => {
  const topic = `restarts-${++groups}`;
  await createTopic(target, topic, PARTITIONS);
  const cluster = connect(target);
  const producer = new Producer(cluster, { lingerMs: 0 });
  const progress = new Progress();
  const join = (): Member => new Member(connect(target), topic, protocol, progress);
  const members = Array.from({ length: MEMBERS }, join);
  const sending = setInterval(() => {
    for (let partition = 0; partition < PARTITIONS; partition++)
      producer.send(topic, { value: null, partition }).catch(() => {});
  }, SEND_INTERVAL_MS);
  await until(() => progress.partitions === PARTITIONS);
  await sleep(SETTLE_MS);
  progress.begin();
  for (let index = 0; index < MEMBERS; index++) {
    await members[index]!.close();
    await sleep(DOWN_MS);
    const member = join();
    members[index] = member;
    // The next member is restarted when this one works.
    await until(() => member.hasRecords);
  }
  await sleep(SETTLE_MS);
  const stoodStillMs = progress.end();
  clearInterval(sending);
  await Promise.all(members.map((it) => it.close()));
  await producer.close();
  cluster.close();
  return Math.round(stoodStillMs / PARTITIONS);
};

/** Adds up the pauses between the records of each partition. */
class Progress {
  readonly #lastMs = new Map<number, number>();
  #stoodStillMs = 0;

  get partitions(): number {
    return this.#lastMs.size;
  }

  arrived(partition: number): void {
    const nowMs = performance.now();
    const pauseMs = nowMs - (this.#lastMs.get(partition) ?? nowMs);
    if (pauseMs > PAUSE_MS_MAX) this.#stoodStillMs += pauseMs;
    this.#lastMs.set(partition, nowMs);
  }

  begin(): void {
    this.#stoodStillMs = 0;
  }

  end(): number {
    for (const partition of this.#lastMs.keys()) this.arrived(partition);
    return this.#stoodStillMs;
  }
}

class Member {
  readonly #cluster: Cluster;
  readonly #consumer: Consumer;
  readonly #reading: Promise<void>;
  #isOver = false;
  hasRecords = false;

  constructor(cluster: Cluster, topic: string, protocol: Protocol, progress: Progress) {
    this.#cluster = cluster;
    this.#consumer = new Consumer(cluster, { group: topic, from: 'earliest', protocol });
    this.#reading = this.#read(topic, progress);
  }

  async #read(topic: string, progress: Progress): Promise<void> {
    await this.#consumer.subscribe([topic]);
    while (!this.#isOver) {
      const batch = await this.#consumer.poll(undefined, { waitMs: 50 });
      if (batch === undefined) continue;
      this.hasRecords = true;
      progress.arrived(batch.partition);
      for (const record of batch.records) this.#consumer.finished(record);
    }
  }

  async close(): Promise<void> {
    this.#isOver = true;
    await this.#reading;
    await this.#consumer.close();
    this.#cluster.close();
  }
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
