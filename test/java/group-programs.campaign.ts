/**
 * Tests consumer groups (KIP-848) and share groups (KIP-932). The group members are Apache Kafka's own command-line
 * tools, such as VerifiableConsumer. The same tests run against Odradek and against an Apache Kafka broker.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { startInProcess } from '../support/in-process-broker.ts';
import { findKafka, type Kafka } from '../support/java.ts';
import { KafkaProcess } from '../support/kafka-process.ts';
import { until } from '../support/until.ts';

// Each program starts a JVM, which can be slow on a busy machine.
vi.setConfig({ testTimeout: 240_000, hookTimeout: 180_000 });

const TOOLS = 'org.apache.kafka.tools';
const GROUPS = `${TOOLS}.consumer.group.ConsumerGroupCommand`;
const SHARE_GROUPS = `${TOOLS}.consumer.group.ShareGroupCommand`;
/** With these short intervals, killed members leave their groups soon, and rebalances begin soon. */
const CONFIG = {
  'group.consumer.min.session.timeout.ms': '6000',
  'group.consumer.session.timeout.ms': '6000',
  'group.consumer.min.heartbeat.interval.ms': '500',
  'group.consumer.heartbeat.interval.ms': '500',
};

interface Server {
  readonly bootstrap: string;
  dispose(): Promise<void>;
}

const kafka = await findKafka();
describe('the programs of Apache Kafka with Odradek', () =>
  groupTests(kafka, () => startInProcess({ config: CONFIG })));
describe('the programs of Apache Kafka with Apache Kafka', () =>
  groupTests(kafka, () => KafkaProcess.start(kafka, CONFIG)));

function groupTests(kafka: Kafka, start: () => Promise<Server>): void {
  let server: Server;
  beforeAll(async () => void (server = await start()));
  afterAll(() => server.dispose());

  const tool = async (mainClass: string, ...args: string[]): Promise<string> => {
    const all = ['--bootstrap-server', server.bootstrap, ...args];
    const { code, stdout, stderr } = await kafka.run(mainClass, all, { timeoutMs: 120_000 });
    if (code !== 0)
      throw new Error(`${mainClass} ${args.join(' ')} exited with ${code}:\n${stdout}${stderr}`);
    return stdout.toString();
  };
  const produce = (topic: string, count: number, ...args: string[]): Promise<string> =>
    tool(`${TOOLS}.VerifiableProducer`, '--topic', topic, '--max-messages', String(count), ...args);
  const createTopic = (topic: string, partitions: number): Promise<string> =>
    tool(`${TOOLS}.TopicCommand`, '--create', '--topic', topic, '--partitions', String(partitions));
  const join = (mainClass: string, ...args: string[]): Member =>
    new Member(kafka.command(mainClass, '--bootstrap-server', server.bootstrap, ...args));

  it('share the partitions of a topic with the consumer protocol', async () => {
    await createTopic('shared', 4);
    const group = ['--topic', 'shared', '--group-id', 'team', '--group-protocol', 'consumer'];
    const consumer = `${TOOLS}.VerifiableConsumer`;
    const first = join(consumer, ...group);
    await until(() => first.partitions.size === 4);
    const second = join(consumer, ...group);
    await until(() => first.partitions.size === 2 && second.partitions.size === 2);
    await produce('shared', 1_000);
    await until(() => first.records + second.records === 1_000);
    const described = await tool(GROUPS, '--describe', '--group', 'team', '--state');
    expect(described).toMatch(/team\s+\S+\s+\(1\)\s+uniform\s+Stable\s+2/);
    await second.end('SIGKILL');
    await until(() => first.partitions.size === 4);
    await first.end('SIGTERM');
    expect(await tool(GROUPS, '--describe', '--group', 'team')).toMatch(
      /team\s+shared\s+\d\s+\d+\s+\d+\s+0\s/,
    );
    expect(await tool(GROUPS, '--delete', '--group', 'team')).toContain('was successful');
  });

  it('change the protocol of a living group, one member after another', async () => {
    await createTopic('moving', 4);
    const group = ['--topic', 'moving', '--group-id', 'movers', '--group-protocol'];
    const consumer = `${TOOLS}.VerifiableConsumer`;
    const old = join(consumer, ...group, 'classic');
    await until(() => old.partitions.size === 4);
    const modern = join(consumer, ...group, 'consumer');
    await until(() => old.partitions.size === 2 && modern.partitions.size === 2);
    await produce('moving', 1_000);
    await until(() => old.records + modern.records === 1_000);
    expect(await tool(GROUPS, '--list', '--type', 'consumer')).toContain('movers');
    await old.end('SIGTERM');
    await until(() => modern.partitions.size === 4);
    const again = join(consumer, ...group, 'classic');
    await until(() => again.partitions.size === 2 && modern.partitions.size === 2);
    await modern.end('SIGTERM');
    await until(() => again.partitions.size === 4);
    expect(await tool(GROUPS, '--list', '--type', 'classic')).toContain('movers');
    await again.end('SIGTERM');
  });

  it('deliver the records of a queue to several members', async () => {
    await createTopic('jobs', 2);
    const group = ['--topic', 'jobs', '--group-id', 'workers', '--acknowledgement-mode', 'sync'];
    const fromStart = ['--offset-reset-strategy', 'earliest'];
    const workers = [1, 2, 3].map(() =>
      join(`${TOOLS}.VerifiableShareConsumer`, ...group, ...fromStart),
    );
    // Without keys, Kafka's producer may put all records into one partition.
    await produce('jobs', 3_000, '--repeating-keys', '100');
    await until(() => sum(workers.map((it) => it.acknowledged)) === 3_000);
    expect(await tool(SHARE_GROUPS, '--list')).toContain('workers');
    expect(await tool(SHARE_GROUPS, '--describe', '--group', 'workers', '--state')).toMatch(
      /workers\s+\S+\s+\(1\)\s+Stable\s+3/,
    );
    for (const worker of workers) await worker.end('SIGTERM');
    const offsets = ['--describe', '--group', 'workers'];
    expect(await tool(SHARE_GROUPS, ...offsets)).toMatch(/workers\s+jobs\s+0\s+\d+\s+0/);
    const reset = ['--reset-offsets', '--group', 'workers', '--topic', 'jobs', '--to-earliest'];
    expect(await tool(SHARE_GROUPS, ...reset, '--execute')).toMatch(/workers\s+jobs\s+0\s+0/);
    const read = ['--topic', 'jobs', '--group', 'workers', '--max-messages', '3000'];
    const again = await tool(`${TOOLS}.consumer.ConsoleShareConsumer`, ...read);
    expect(again.trim().split('\n')).toHaveLength(3_000);
    const remove = ['--delete-offsets', '--group', 'workers', '--topic', 'jobs'];
    expect(await tool(SHARE_GROUPS, ...remove)).toMatch(/jobs\s+Successful/);
    expect(await tool(SHARE_GROUPS, '--delete', '--group', 'workers')).toContain('was successful');
  });
}

const sum = (all: readonly number[]): number => all.reduce((total, it) => total + it, 0);

interface Event {
  readonly name: string;
  readonly count?: number;
  readonly success?: boolean;
  readonly partitions?: readonly { readonly partition: number }[];
}

/** A verifiable consumer in a process that can be killed. It reports each event as a line of JSON. */
class Member {
  readonly partitions = new Set<number>();
  records = 0;
  acknowledged = 0;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor(command: readonly string[]) {
    this.#child = spawn('java', command, { stdio: ['ignore', 'pipe', 'ignore'] });
    this.#exited = once(this.#child, 'exit');
    const kill = (): void => void this.#child.kill('SIGKILL');
    process.once('exit', kill);
    this.#child.once('exit', () => process.off('exit', kill));
    createInterface({ input: this.#child.stdout! }).on('line', (line) => {
      if (line.startsWith('{')) this.#take(JSON.parse(line) as Event);
    });
  }

  #take({ name, count = 0, success, partitions = [] }: Event): void {
    if (name === 'partitions_assigned')
      for (const { partition } of partitions) this.partitions.add(partition);
    if (name === 'partitions_revoked' || name === 'partitions_lost')
      for (const { partition } of partitions) this.partitions.delete(partition);
    if (name === 'records_consumed') this.records += count;
    if (name === 'offsets_acknowledged' && success === true) this.acknowledged += count;
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    this.#child.kill(signal);
    await this.#exited;
  }
}
