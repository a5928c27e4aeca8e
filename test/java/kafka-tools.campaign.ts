/**
 * Tests that Apache Kafka's own programs, such as kafka-topics and the console consumer, work with Odradek. These tests
 * need Java and Maven (test/support/java.ts), so only a campaign runs them. Run them with
 * `npm run campaign -- --only apache-kafka`.
 */
import { readFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Kafka as KafkaJS, logLevel } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { findKafka, kafkaVersion, type Kafka } from '../support/java.ts';
import { until } from '../support/until.ts';

// Each program starts a JVM, which can be slow on a busy machine.
vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const TOOLS = 'org.apache.kafka.tools';
const GROUPS = `${TOOLS}.consumer.group.ConsumerGroupCommand`;
const CONFIGS = 'kafka.admin.ConfigCommand';

it('uses the same version for all jars of Apache Kafka', () => {
  const pom = readFileSync(new URL('pom.xml', import.meta.url), 'utf8');
  expect(kafkaVersion()).toMatch(/^4\.\d+\.\d+$/);
  expect(
    pom.match(
      /<artifactId>kafka[-_][^<]*<\/artifactId>\s*<version>\$\{kafka\.version\}<\/version>/g,
    ),
  ).toHaveLength(2);
});

const kafka = await findKafka();
describe(`the programs of Apache Kafka ${kafka.version}`, () => programTests(kafka));

interface Programs {
  readonly kafka: Kafka;
  /** Available when the tests run, not before. */
  readonly broker: InProcessBroker;
  readonly folder: string;
  /** Runs a program and returns its output. The error after a failure contains all output. */
  tool(mainClass: string, args: readonly string[], input?: string): Promise<string>;
}

function programTests(kafka: Kafka): void {
  let broker: InProcessBroker;
  let folder: string;
  beforeAll(async () => {
    broker = await startInProcess({ config: { 'odradek.max.partitions': '1000' } });
    folder = await mkdtemp(join(tmpdir(), 'odradek-java-'));
  });
  afterAll(async () => {
    await broker.dispose();
    await rm(folder, { recursive: true, force: true });
  });

  const tool = async (mainClass: string, args: readonly string[], input = ''): Promise<string> => {
    const { code, stdout, stderr } = await kafka.run(
      mainClass,
      ['--bootstrap-server', broker.bootstrap, ...args],
      { input },
    );
    if (code !== 0)
      throw new Error(`${mainClass} ${args.join(' ')} exited with ${code}:\n${stdout}${stderr}`);
    return stdout.toString();
  };
  const programs: Programs = {
    kafka,
    get broker() {
      return broker;
    },
    get folder() {
      return folder;
    },
    tool,
  };
  topicPrograms(programs);
  transactionPrograms(programs);
  configPrograms(programs);
  featurePrograms(programs);
  consoleAndGroupPrograms(programs);
  performancePrograms(programs);
  verifiablePrograms(programs);
}

function featurePrograms({ tool }: Programs): void {
  it('describe, disable and upgrade features', async () => {
    const features = (...args: string[]) => tool(`${TOOLS}.FeatureCommand`, args);
    const level = async (): Promise<string | undefined> =>
      /odradek\.quota\.version\s.*FinalizedVersionLevel: (\d)/.exec(
        await features('describe'),
      )?.[1];
    expect(await level()).toBe('1');
    await features('disable', '--feature', 'odradek.quota.version');
    expect(await level()).toBe('0');
    await features('upgrade', '--feature', 'odradek.quota.version=1');
    expect(await level()).toBe('1');
    await expect(features('upgrade', '--feature', 'group.version=2')).rejects.toThrow(
      'levels 0 to 1',
    );
  });
}

function topicPrograms(programs: Programs): void {
  const { tool } = programs;

  it('read the supported versions of each API', async () => {
    const { broker } = programs;
    const output = await tool(`${TOOLS}.BrokerApiVersionsCommand`, []);
    expect(output).toContain(`${broker.bootstrap} (id: ${broker.nodeId}`);
    expect(output).toMatch(/Produce\(0\): 0 to 13 \[usable: 13\]/);
    expect(output).toMatch(/Fetch\(1\): 4 to 18 \[usable: 18\]/);
    expect(output).toMatch(/AddPartitionsToTxn\(24\): 0 to 5 \[usable: 5\]/);
  });

  it('create, describe, extend, list and delete topics', async () => {
    const topics = (...args: string[]) => tool(`${TOOLS}.TopicCommand`, args);
    await topics(
      '--create',
      '--topic',
      'java-topic',
      '--partitions',
      '2',
      '--config',
      'retention.ms=1000000',
    );
    await topics('--alter', '--topic', 'java-topic', '--partitions', '3');
    const described = await topics('--describe', '--topic', 'java-topic');
    expect(described).toMatch(
      /Topic: java-topic\s+TopicId: \S{22}\s+PartitionCount: 3\s+ReplicationFactor: 1\s+Configs: .*retention.ms=1000000/,
    );
    expect(described).toMatch(/Partition: 2\s+Leader: 1\s+Replicas: 1\s+Isr: 1/);
    await topics('--delete', '--topic', 'java-topic');
    expect((await topics('--list')).split('\n')).not.toContain('java-topic');
  });
}

function transactionPrograms(programs: Programs): void {
  const { kafka, tool } = programs;

  it('write transactions, and find and abort a hanging one', async () => {
    const { broker } = programs;
    const { code, stdout, stderr } = await kafka.run(`${TOOLS}.ProducerPerformance`, [
      ...['--topic', 'java-transactions', '--num-records', '3000', '--record-size', '100'],
      ...[
        '--throughput',
        '-1',
        '--transactional-id',
        'java-writer',
        '--transaction-duration-ms',
        '50',
      ],
      ...['--producer-props', `bootstrap.servers=${broker.bootstrap}`],
    ]);
    expect(code, `${stdout}${stderr}`).toBe(0);
    const transactions = (...args: string[]) => tool(`${TOOLS}.TransactionsCommand`, args);
    const id = ['--transactional-id', 'java-writer'];
    await until(async () => (await transactions('describe', ...id)).includes('CompleteCommit'));
    expect(await transactions('list')).toMatch(/java-writer\S*\s+\d+\s+\d+\s+CompleteCommit/);
    // A producer leaves its transaction open. The tool aborts it.
    const client = new KafkaJS({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING });
    const producer = client.producer({ transactionalId: 'java-hanging', maxInFlightRequests: 1 });
    await producer.connect();
    const transaction = await producer.transaction();
    const [sent] = await transaction.send({
      topic: 'java-transactions',
      messages: [{ value: 'hanging' }],
    });
    const hanging = ['--topic', 'java-transactions', '--partition', '0'];
    expect(await transactions('describe-producers', ...hanging)).toContain(sent!.baseOffset!);
    await transactions('abort', ...hanging, '--start-offset', sent!.baseOffset!);
    expect(await transactions('describe-producers', ...hanging)).not.toMatch(
      new RegExp(`\\s${sent!.baseOffset!}\\s*$`, 'm'),
    );
    await producer.disconnect();
  });
}

function configPrograms(programs: Programs): void {
  const { tool } = programs;

  it('change and describe configuration', async () => {
    const { broker } = programs;
    const client = new KafkaJS({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING });
    const admin = client.admin();
    await admin.connect();
    await admin.createTopics({ topics: [{ topic: 'java-config' }] });
    await admin.disconnect();
    const configs = (...args: string[]) => tool(CONFIGS, args);
    const topic = ['--entity-type', 'topics', '--entity-name', 'java-config'];
    await configs(
      ...topic,
      '--alter',
      '--add-config',
      'retention.ms=100000,cleanup.policy=[compact,delete]',
    );
    const described = await configs(...topic, '--describe');
    expect(described).toMatch(
      /retention\.ms=100000 .*DYNAMIC_TOPIC_CONFIG:retention\.ms=100000, DEFAULT_CONFIG:log\.retention\.hours=168/,
    );
    expect(described).toContain('cleanup.policy=compact,delete');
    await configs(...topic, '--alter', '--delete-config', 'retention.ms');
    expect(await configs(...topic, '--describe', '--all')).toMatch(/ retention\.ms=604800000 /);
    expect(
      await configs(
        '--entity-type',
        'brokers',
        '--entity-name',
        String(broker.nodeId),
        '--describe',
        '--all',
      ),
    ).toMatch(/ num\.partitions=1 /);
  });
}

function consoleAndGroupPrograms(programs: Programs): void {
  const { tool } = programs;

  it('produce and consume in a console, with keys, headers and nulls', async () => {
    const properties = ['parse.key=true', 'parse.headers=true', 'null.marker=NULL'].flatMap(
      (it) => ['--reader-property', it],
    );
    await tool(
      `${TOOLS}.ConsoleProducer`,
      ['--topic', 'java-console', ...properties],
      'h1:v1,h2:v2\tkey1\tvalue1\nh1:x\tkey2\tNULL\n',
    );
    const printed = ['print.key=true', 'print.headers=true', 'print.offset=true'].flatMap((it) => [
      '--formatter-property',
      it,
    ]);
    const read = await tool(`${TOOLS}.consumer.ConsoleConsumer`, [
      '--topic',
      'java-console',
      '--from-beginning',
      '--max-messages',
      '2',
      '--timeout-ms',
      '20000',
      '--group',
      'java-console-group',
      ...printed,
    ]);
    expect(read).toBe('Offset:0\th1:v1,h2:v2\tkey1\tvalue1\nOffset:1\th1:x\tkey2\tnull\n');
  });

  it('list and describe groups, reset their offsets, and delete them', async () => {
    const groups = (...args: string[]) => tool(GROUPS, args);
    const group = ['--group', 'java-console-group'];
    expect(await groups('--list')).toContain('java-console-group');
    expect(await groups('--describe', ...group)).toMatch(
      /java-console-group\s+java-console\s+0\s+2\s+2\s+0/,
    );
    expect(await groups('--describe', '--state', ...group)).toMatch(
      /java-console-group\s+127\.0\.0\.1:\d+\s+\(1\).*Empty/,
    );
    expect(
      await groups(
        '--reset-offsets',
        ...group,
        '--topic',
        'java-console',
        '--to-earliest',
        '--execute',
      ),
    ).toMatch(/java-console\s+0\s+0/);
    expect(await groups('--describe', ...group)).toMatch(
      /java-console-group\s+java-console\s+0\s+0\s+2\s+2/,
    );
    expect(await groups('--delete-offsets', ...group, '--topic', 'java-console')).toMatch(
      /java-console\s+0\s+Successful/,
    );
    expect(await groups('--delete', ...group)).toContain('was successful');
  });
}

function performancePrograms(programs: Programs): void {
  const { kafka, tool } = programs;

  it('measure the throughput of a producer and a consumer', async () => {
    const { broker } = programs;
    const producer = [
      '--topic',
      'java-perf',
      '--num-records',
      '50000',
      '--record-size',
      '100',
      '--throughput',
      '-1',
    ];
    const produced = await kafka.run(`${TOOLS}.ProducerPerformance`, [
      ...producer,
      '--producer-props',
      `bootstrap.servers=${broker.bootstrap}`,
      'compression.type=lz4',
    ]);
    expect(produced.stdout.toString()).toMatch(/^50000 records sent/m);
    const consumed = await tool(`${TOOLS}.ConsumerPerformance`, [
      '--topic',
      'java-perf',
      '--num-records',
      '50000',
      '--timeout',
      '20000',
      '--hide-header',
    ]);
    expect(consumed.split(', ')[4]).toBe('50000');
  });

  it('list offsets, delete records, and describe log directories and producers', async () => {
    const { broker, folder } = programs;
    expect(await tool(`${TOOLS}.GetOffsetShell`, ['--topic', 'java-perf'])).toBe(
      'java-perf:0:50000\n',
    );
    const file = join(folder, 'delete.json');
    await writeFile(
      file,
      JSON.stringify({
        version: 1,
        partitions: [{ topic: 'java-perf', partition: 0, offset: 20_000 }],
      }),
    );
    expect(await tool(`${TOOLS}.DeleteRecordsCommand`, ['--offset-json-file', file])).toContain(
      'partition: java-perf-0\tlow_watermark: 20000',
    );
    expect(
      await tool(`${TOOLS}.GetOffsetShell`, ['--topic', 'java-perf', '--time', 'earliest']),
    ).toBe('java-perf:0:20000\n');
    const folders = await tool(`${TOOLS}.LogDirsCommand`, [
      '--describe',
      '--topic-list',
      'java-perf',
    ]);
    expect(folders).toContain(`"logDir":"${broker.dataDirectory}"`);
    expect(folders).toMatch(/"partition":"java-perf-0","size":[1-9]\d+,"offsetLag":0/);
    const producers = await tool(`${TOOLS}.TransactionsCommand`, [
      'describe-producers',
      '--topic',
      'java-perf',
      '--partition',
      '0',
    ]);
    expect(producers).toMatch(/\d+\s+0\s+-1\s+49999\s/);
  });
}

function verifiablePrograms({ tool }: Programs): void {
  it('produce and consume with the verifiable clients of the system tests', async () => {
    const lines = (output: string) =>
      output
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as Record<string, unknown>);
    const produced = lines(
      await tool(`${TOOLS}.VerifiableProducer`, [
        '--topic',
        'java-verified',
        '--max-messages',
        '100',
        '--acks',
        '-1',
      ]),
    );
    expect(
      produced.filter((it) => it.name === 'producer_send_success').map((it) => it.offset),
    ).toEqual(Array.from({ length: 100 }, (_, n) => n));
    expect(produced.at(-1)).toMatchObject({ sent: 100, acked: 100 });
    const consumed = lines(
      await tool(`${TOOLS}.VerifiableConsumer`, [
        '--topic',
        'java-verified',
        '--group-id',
        'java-verifiers',
        '--max-messages',
        '100',
      ]),
    );
    expect(
      consumed
        .filter((it) => it.name === 'records_consumed')
        .reduce((sum, it) => sum + (it.count as number), 0),
    ).toBe(100);
    expect(consumed.find((it) => it.name === 'offsets_committed')).toMatchObject({
      success: true,
      offsets: [{ offset: 100 }],
    });
  });
}
