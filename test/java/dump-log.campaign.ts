/**
 * Tests that Apache Kafka's kafka-dump-log can read Odradek's log files. These tests need Java and Maven
 * (test/support/java.ts), so only a campaign runs them. Run them with `npm run campaign -- --only apache-kafka`.
 *
 * The tests in test/golden also check the file formats, by comparing Odradek's files with files that Apache Kafka
 * wrote. They need no Java and are part of `npm run test:system`.
 */
import { readFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Kafka as KafkaJS, logLevel } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { findKafka, type Kafka } from '../support/java.ts';
import { until } from '../support/until.ts';

// Each run of a program starts a JVM, which can be slow on a busy machine.
vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const TOOLS = 'org.apache.kafka.tools';
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];

const kafka = await findKafka();
describe(`kafka-dump-log of Apache Kafka ${kafka.version}`, () => dumpTests(kafka));

function dumpTests(kafka: Kafka): void {
  let broker: InProcessBroker;
  beforeAll(async () => {
    broker = await startInProcess({
      config: {
        'log.retention.check.interval.ms': '200',
        'log.cleaner.backoff.ms': '200',
        'log.segment.delete.delay.ms': '0',
        'offsets.topic.num.partitions': '1',
      },
    });
    await fillTopics(kafka, broker);
    // The indexes of the active segments are complete only after the broker has stopped.
    await broker.stop();
  });
  afterAll(() => broker.dispose());
  const dumps = dumpsOf(kafka, () => broker);
  logDumps(kafka, dumps);
  indexDumps(dumps);
  recordDumps(dumps);
}

type Dumps = ReturnType<typeof dumpsOf>;

/** Finds files of the broker and runs kafka-dump-log on them. */
function dumpsOf(kafka: Kafka, brokerOf: () => InProcessBroker) {
  const dump = async (files: readonly string[], ...options: string[]): Promise<string> => {
    expect(files).not.toEqual([]);
    const { code, stdout, stderr } = await kafka.run(`${TOOLS}.DumpLogSegments`, [
      '--files',
      files.join(','),
      ...options,
    ]);
    // The tool reports a gap before each file that does not start with offset 0, also for Kafka's own files.
    const errors = stderr.replaceAll(
      /^Non-consecutive offsets in .*\n( +-1 is followed by \d+\n)+/gm,
      '',
    );
    expect({ code, errors }).toEqual({ code: 0, errors: '' });
    return stdout.toString();
  };
  const filesOf = async (folder: RegExp, ending: string): Promise<string[]> => {
    const { dataDirectory } = brokerOf();
    const names = await readdir(dataDirectory, { recursive: true });
    return names
      .filter((name) => folder.test(name) && name.endsWith(ending))
      .toSorted()
      .map((name) => join(dataDirectory, name));
  };
  return { dump, filesOf };
}

/** The lines of a dump except file names and the usual line for each batch, record or index entry. */
const unexpectedLines = (output: string) =>
  output
    .split('\n')
    .filter(
      (line) =>
        line !== '' &&
        !/^(Dumping |Log starting offset: |\| offset: |baseOffset: .* isvalid: true$|(offset|timestamp|producerId): )/.test(
          line,
        ),
    );

function logDumps(kafka: Kafka, { dump, filesOf }: Dumps): void {
  it('reads valid batches and records of each codec, after retention and in many segments', async () => {
    const output = await dump(
      await filesOf(/^java-(segments|retained)/, '.log'),
      '--deep-iteration',
      '--print-data-log',
    );
    expect(unexpectedLines(output)).toEqual([]);
    for (const codec of CODECS) expect(output).toContain(`compresscodec: ${codec} `);
    expect(output.match(/\| offset: /g)!.length).toBeGreaterThan(10_000);
    expect((await filesOf(/^java-segments/, '.log')).length).toBeGreaterThan(5);
    expect(await filesOf(/^java-retained.*\/0{20}/, '.log')).toEqual([]);
  });

  it('reads a valid compacted log, and reports its gaps', async () => {
    const files = await filesOf(/^java-compacted/, '.log');
    expect(files.length).toBeGreaterThan(1);
    const { code, stdout, stderr } = await kafka.run(`${TOOLS}.DumpLogSegments`, [
      '--files',
      files.join(','),
      '--deep-iteration',
    ]);
    expect(code).toBe(0);
    expect(unexpectedLines(stdout.toString())).toEqual([]);
    expect(stderr).toMatch(/^Non-consecutive offsets in /);
  });
}

function indexDumps({ dump, filesOf }: Dumps): void {
  it('reads valid offset indexes that match the log', async () => {
    const files = await filesOf(/^java-/, '.index');
    const sane = await dump(files, '--index-sanity-check');
    for (const file of files)
      expect(sane).toMatch(new RegExp(`${file} (passed sanity check|is empty)\\.`));
    expect(
      unexpectedLines(await dump(files, '--verify-index-only')).filter(
        (line) => !line.endsWith(' is empty.'),
      ),
    ).toEqual([]);
    expect((await dump(files)).match(/^offset: \d+ position: \d+$/gm)!.length).toBeGreaterThan(200);
  });

  it('reads valid time indexes that match the log', async () => {
    const files = await filesOf(/^java-/, '.timeindex');
    expect(unexpectedLines(await dump(files, '--verify-index-only'))).toEqual([]);
    expect((await dump(files)).match(/^timestamp: \d+ offset: \d+$/gm)!.length).toBeGreaterThan(50);
  });
}

function recordDumps({ dump, filesOf }: Dumps): void {
  it('reads the producers in the snapshots', async () => {
    const output = await dump(await filesOf(/^java-segments/, '.snapshot'));
    expect(unexpectedLines(output)).toEqual([]);
    // There was one producer for each codec. The last snapshot contains all of them.
    const last = output
      .slice(output.lastIndexOf('Dumping '))
      .match(
        /^producerId: \d+ producerEpoch: 0 coordinatorEpoch: -1 currentTxnFirstOffset: OptionalLong.empty .* lastSequence: 2999 /gm,
      );
    expect(last).toHaveLength(CODECS.length);
  });

  it('reads the records of transactions', async () => {
    const output = await dump(
      await filesOf(/^__transaction_state/, '.log'),
      '--transaction-log-decoder',
    );
    expect(unexpectedLines(output)).toEqual([]);
    expect(output).toMatch(/transactionalId.*java-writer.*"?transactionStatus/s);
  });

  it('reads the records of groups and offsets', async () => {
    const output = await dump(await filesOf(/^__consumer_offsets/, '.log'), '--offsets-decoder');
    expect(unexpectedLines(output)).toEqual([]);
    expect(output).toMatch(
      /key: \{"type":"1","data":\{"group":"java-dumped","topic":"java-compacted","partition":0\}\} payload: \{"version":"\d","data":\{"offset":7,/,
    );
    expect(output).toMatch(
      /key: \{"type":"2","data":\{"group":"java-members"\}\} payload: \{"version":"\d","data":\{"protocolType":"consumer","generation":1,/,
    );
  });
}

/**
 * Creates a topic with several segments and a producer for each codec, a topic from which retention has deleted
 * segments, a compacted topic, a transaction, and groups.
 */
async function fillTopics(kafka: Kafka, broker: InProcessBroker): Promise<void> {
  const client = new KafkaJS({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING });
  const admin = client.admin();
  const producer = client.producer({ maxInFlightRequests: 1 });
  await Promise.all([admin.connect(), producer.connect()]);
  const small = { name: 'segment.bytes', value: String(1024 * 1024) };
  const compacting = [
    { name: 'cleanup.policy', value: 'compact' },
    { name: 'min.cleanable.dirty.ratio', value: '0.01' },
    { name: 'delete.retention.ms', value: '0' },
  ];
  await admin.createTopics({
    topics: [
      { topic: 'java-segments', configEntries: [small] },
      {
        topic: 'java-retained',
        configEntries: [small, { name: 'retention.bytes', value: '1500000' }],
      },
      { topic: 'java-compacted', configEntries: [small, ...compacting] },
    ],
  });
  const produced = CODECS.map((codec) =>
    kafka.run(`${TOOLS}.ProducerPerformance`, [
      ...[
        '--topic',
        'java-segments',
        '--num-records',
        '3000',
        '--record-size',
        '500',
        '--throughput',
        '-1',
        '--producer-props',
      ],
      ...[`bootstrap.servers=${broker.bootstrap}`, `compression.type=${codec}`],
    ]),
  );
  const payload = 'p'.repeat(1_000);
  for (let round = 0; round < 4; round++) {
    const records = Array.from({ length: 1_000 }, (_, n) => ({
      key: `key-${n % 50}`,
      value: n % 50 === 7 ? null : `${round}-${n}-${payload}`,
    }));
    await producer.send({ topic: 'java-retained', messages: records });
    await producer.send({ topic: 'java-compacted', messages: records });
  }
  for (const { code, stdout, stderr } of await Promise.all(produced))
    expect(code, `${stdout}${stderr}`).toBe(0);
  const writer = client.producer({ transactionalId: 'java-writer', maxInFlightRequests: 1 });
  await writer.connect();
  const transaction = await writer.transaction();
  await transaction.send({ topic: 'java-retained', messages: [{ key: 'k', value: 'v' }] });
  await transaction.commit();
  await writer.disconnect();
  await admin.setOffsets({
    groupId: 'java-dumped',
    topic: 'java-compacted',
    partitions: [{ partition: 0, offset: '7' }],
  });
  const consumer = client.consumer({ groupId: 'java-members', maxWaitTimeInMs: 50 });
  let seen = 0;
  await consumer.connect();
  await consumer.subscribe({ topic: 'java-compacted', fromBeginning: true });
  await consumer.run({ eachBatch: async () => void seen++ });
  await until(() => seen > 0);
  await consumer.disconnect();
  const segmentsOf = async (topic: string) => {
    const folder = join(broker.dataDirectory, `${topic}-0`);
    const names = (await readdir(folder)).filter((name) => name.endsWith('.log'));
    return { first: names.toSorted()[0]!, count: names.length };
  };
  await until(async () => !(await segmentsOf('java-retained')).first.startsWith('0'.repeat(20)));
  await until(
    async () =>
      readFileSync(join(broker.dataDirectory, 'java-compacted-0', `${'0'.repeat(20)}.log`)).length <
      200_000,
  );
  await Promise.all([admin.disconnect(), producer.disconnect()]);
}
