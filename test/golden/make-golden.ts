/**
 * Creates the reference files with which golden.test.ts compares Odradek's logs. The program starts an Apache Kafka
 * broker and writes to topics with small segments, using idempotent and transactional producers and every compression
 * codec. It restarts the broker once along the way. After a clean shutdown, it saves a copy of the log files, together
 * with the output of kafka-dump-log.
 */
import { cp, mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CompressionTypes, Kafka as KafkaJS, logLevel } from 'kafkajs';
import { findKafka, type Kafka } from '../support/java.ts';
import { KafkaProcess } from '../support/kafka-process.ts';
import { run } from '../support/run.ts';
import { until } from '../support/until.ts';

// When Kafka starts, it removes producers whose last batch is older than a day. So the first timestamp is only about
// two hours old.
const START_MS = Math.floor(Date.now() / 3_600_000 - 2) * 3_600_000;
const COPIED = ['golden-segments-0', 'golden-compacted-0', '__consumer_offsets-0'];

process.on('unhandledRejection', (error) => {
  process.stderr.write(`${String(error)}\n`);
  process.exit(1);
});
const kafka = await findKafka();
const server = await KafkaProcess.start(kafka, {
  'offsets.topic.num.partitions': '1',
  'log.cleaner.backoff.ms': '200',
  'log.segment.delete.delay.ms': '0',
});
const client = new KafkaJS({
  brokers: [server.bootstrap],
  logLevel: logLevel.NOTHING,
  retry: { retries: 20 },
});
await createTopics();
await writeSegments('first');
await writeCompacted();
await commitOffsets();
await server.stop();
// The restart increases the leader epoch.
await server.start();
await writeSegments('second');
await server.stop();
await copyFiles(kafka);
await server.dispose();

async function createTopics(): Promise<void> {
  const admin = client.admin();
  await admin.connect();
  const entries = (configs: Record<string, string>) =>
    Object.entries(configs).map(([name, value]) => ({ name, value }));
  // `internal.segment.bytes` is a configuration for Kafka's own tests. It allows smaller segments than `segment.bytes`.
  const small = {
    'internal.segment.bytes': '1500',
    'index.interval.bytes': '300',
    'retention.ms': '-1',
  };
  await admin.createTopics({
    topics: [
      {
        topic: 'golden-segments',
        numPartitions: 1,
        replicationFactor: 1,
        configEntries: entries(small),
      },
      {
        topic: 'golden-compacted',
        numPartitions: 1,
        replicationFactor: 1,
        configEntries: entries({
          ...small,
          'internal.segment.bytes': '4096',
          'cleanup.policy': 'compact',
          'min.cleanable.dirty.ratio': '0.01',
        }),
      },
    ],
  });
  await admin.disconnect();
}

/**
 * Two idempotent producers write in turn, with every codec. The records have keys, headers, nulls and decreasing
 * timestamps. At the end there are committed and aborted transactions.
 */
async function writeSegments(round: string): Promise<void> {
  const topic = 'golden-segments';
  const producers = [client.producer({ idempotent: true }), client.producer({ idempotent: true })];
  await Promise.all(producers.map((it) => it.connect()));
  for (let n = 0; n < 12; n++) {
    // Every third batch is older than the one before it.
    const timestamp = String(START_MS + (n % 3 === 2 ? n - 5 : n) * 60_000);
    await producers[n % 2]!.send({
      topic,
      compression: n % 4 === 3 ? CompressionTypes.GZIP : CompressionTypes.None,
      messages: Array.from({ length: 1 + (n % 5) }, (_, i) => ({
        timestamp: String(Number(timestamp) + i),
        key: i === 1 ? null : `key-${n}`,
        value: i === 2 ? null : `${round}-${n}-${i}-${'.'.repeat(20 * n)}`,
        headers: i === 0 ? { round, none: Buffer.alloc(0) } : {},
      })),
    });
  }
  await Promise.all(producers.map((it) => it.disconnect()));
  for (const codec of ['snappy', 'lz4', 'zstd']) {
    const lines = Array.from({ length: 10 }, (_, n) => `${round}-${codec}-${n % 3}\n`).join('');
    const { code, stderr } = await run(
      'kcat',
      ['-b', server.bootstrap, '-P', '-t', topic, '-z', codec, '-X', 'enable.idempotence=true'],
      { input: lines },
    );
    if (code !== 0) throw new Error(stderr);
  }
  const transactional = client.producer({
    transactionalId: 'golden',
    maxInFlightRequests: 1,
    idempotent: true,
  });
  await transactional.connect();
  for (const outcome of ['commit', 'abort', 'commit'] as const) {
    const transaction = await transactional.transaction();
    await transaction.send({ topic, messages: [{ key: outcome, value: `${round}-${outcome}` }] });
    await transaction[outcome]();
  }
  await transactional.disconnect();
}

async function writeCompacted(): Promise<void> {
  const topic = 'golden-compacted';
  const producer = client.producer({ idempotent: true });
  await producer.connect();
  for (let n = 0; n < 40; n++) {
    const messages = Array.from({ length: 5 }, (_, i) => ({
      key: `key-${(n * 5 + i) % 17}`,
      value: n % 9 === 8 && i === 0 ? null : `${n}-${i}-${'.'.repeat(60)}`,
      timestamp: String(START_MS + n * 1_000 + i),
    }));
    await producer.send({ topic, messages });
  }
  await producer.disconnect();
  // When the first segment is empty, the log cleaner has run.
  await until(
    async () =>
      (await stat(join(server.dataDirectory, `${topic}-0`, `${'0'.repeat(20)}.log`))).size === 0,
  );
}

async function commitOffsets(): Promise<void> {
  const consumer = client.consumer({ groupId: 'golden-group', maxWaitTimeInMs: 100 });
  let seen = 0;
  await consumer.connect();
  await consumer.subscribe({ topic: 'golden-compacted', fromBeginning: true });
  await consumer.run({ eachMessage: async () => void seen++ });
  await until(() => seen > 0);
  await consumer.disconnect();
}

async function copyFiles({ version, run: runJava }: Kafka): Promise<void> {
  const golden = fileURLToPath(new URL(`kafka-${version}`, import.meta.url));
  await rm(golden, { recursive: true, force: true });
  await mkdir(golden);
  for (const name of COPIED) {
    await cp(join(server.dataDirectory, name), join(golden, name), { recursive: true });
    const logs = (await readdir(join(server.dataDirectory, name)))
      .filter((it) => it.endsWith('.log'))
      .toSorted();
    const { code, stdout, stderr } = await runJava('org.apache.kafka.tools.DumpLogSegments', [
      '--files',
      logs.map((it) => join(server.dataDirectory, name, it)).join(','),
      '--deep-iteration',
      name.startsWith('__') ? '--offsets-decoder' : '--print-data-log',
    ]);
    if (code !== 0) throw new Error(stderr);
    await writeFile(
      join(golden, `${name}.dump`),
      stdout.toString().replaceAll(server.dataDirectory, ''),
    );
  }
}
