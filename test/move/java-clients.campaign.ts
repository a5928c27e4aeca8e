/**
 * Tests that Kafka's Java clients keep producing and consuming while their topic moves from Odradek to Apache Kafka and
 * back. The test needs Java, so only a campaign runs it. Run it with `npm run campaign -- --only apache-kafka`.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { Admin } from '@odradek/client';
import { utf8Decode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { killOnExit } from '../support/broker-process.ts';
import { freePort } from '../support/free-port.ts';
import { findKafka } from '../support/java.ts';
import { until } from '../support/until.ts';
import { atEnd, connectTo, readPartition, targets, useProducerIds } from './clusters.ts';
import { folderForTest, moveBack, startBroker, startGateway } from './move-back.ts';
import { MoveProcess } from './move-process.ts';

const TOPIC = 'lines';
const LINES_AT_ONCE = 10;
const PAUSE_MS = 10;

const kafka = await findKafka();

class JavaProgram {
  readonly child: ChildProcess;
  #stdout = '';
  #stderr = '';

  constructor(mainClass: string, ...args: readonly string[]) {
    this.child = spawn('java', kafka.command(mainClass, ...args));
    killOnExit(this.child);
    atEnd(() => this.child.kill('SIGKILL'));
    this.child.stdout!.on('data', (chunk) => (this.#stdout += String(chunk)));
    this.child.stderr!.on('data', (chunk) => (this.#stderr += String(chunk)));
  }

  get lines(): readonly string[] {
    return this.#stdout.split('\n').slice(0, -1);
  }

  get errors(): string {
    return this.#stderr;
  }
}

it("Java's clients lose and repeat no record", async () => {
  const port = await freePort();
  const address = `127.0.0.1:${port}`;
  const source = await startBroker(port, await folderForTest());
  const to = await targets.at(-1)!.start();
  const cluster = connectTo(address);
  await useProducerIds(cluster);
  await new Admin(cluster).createTopic({ name: TOPIC, partitions: 1 });

  const common = ['--bootstrap-server', address, '--topic', TOPIC];
  // By default, the console producer fails after three attempts to send a record. With this option, it continues for as
  // long as Java's producer does by default, which is two minutes.
  const retries = ['--message-send-max-retries', String(2 ** 31 - 1)];
  const producer = new JavaProgram('org.apache.kafka.tools.ConsoleProducer', ...common, ...retries);
  let written = 0;
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) {
      for (let n = 0; n < LINES_AT_ONCE; n++) producer.child.stdin!.write(`${written++}\n`);
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
    producer.child.stdin!.end();
  })();
  /** Each group has the name of its protocol. */
  const groups = ['classic', 'consumer'];
  const consumers = groups.map(
    (protocol) =>
      new JavaProgram(
        'org.apache.kafka.tools.consumer.ConsoleConsumer',
        ...[...common, '--group', protocol, '--from-beginning'],
        ...['--command-property', `group.protocol=${protocol}`],
      ),
  );
  const explain = (): string => [producer, ...consumers].map(({ errors }) => errors).join('\n');
  const progress = async (count: number): Promise<void> => {
    const before = consumers.map(({ lines }) => lines.length);
    await until(() =>
      consumers.every(({ lines }, at) => lines.length >= before[at]! + count),
    ).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${explain()}`);
    });
  };
  await progress(500);
  await new MoveProcess(address, to, TOPIC, '--yes').finished();
  await source.kill('SIGTERM');
  const gateway = await startGateway(port, to);
  await progress(500);
  const target = connectTo(to);
  /** Whether a group has committed exactly the lines that its consumer has printed. */
  const hasCommitted = async ({ lines }: JavaProgram, at: number): Promise<boolean> => {
    const [committed] = await new Admin(target).listGroupOffsets(groups[at]!);
    const records = await readPartition(target, TOPIC);
    return records.filter(({ offset }) => offset < committed!.offset).length === lines.length;
  };
  const { broker } = await moveBack({
    topic: TOPIC,
    from: to,
    gateway,
    isCommitted: async () => (await Promise.all(consumers.map(hasCommitted))).every(Boolean),
  });
  await progress(500);
  isWriting = false;
  await writing;
  await until(() => consumers.every(({ lines }) => lines.length >= written), 60_000).catch(
    () => {},
  );

  const stored = await readPartition(connectTo(broker.bootstrap), TOPIC);
  const problems = [
    problemsOf(stored.map(({ value }) => utf8Decode(value!))),
    ...consumers.map(({ lines }) => problemsOf(lines)),
  ];
  expect({ problems, errors: explain() }).toMatchObject({ problems: [[], [], []] });
  expect(stored.length).toBe(written);
  expect(consumers.map(({ lines }) => lines.length)).toEqual([written, written]);
});

/** Returns the first places at which the lines do not continue the sequence 0, 1, 2, … */
const problemsOf = (lines: readonly string[]): readonly string[] =>
  lines
    .flatMap((line, at) => {
      const expected = at === 0 ? 0 : Number(lines[at - 1]) + 1;
      return Number(line) === expected ? [] : `${line} instead of ${expected}`;
    })
    .slice(0, 5);
