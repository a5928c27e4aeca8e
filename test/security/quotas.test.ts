/**
 * Tests client quotas with KafkaJS, kcat and Kafka's own tools. The tests check the throttle times that the broker
 * returns. The tests do not measure elapsed time, so a slow machine does not change the results.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createNodeWorld } from '../../packages/cli/src/host/node-world.ts';
import { run as odradek } from '../../packages/cli/src/run.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { kafkaToCompare } from '../support/java.ts';
import { plainUsers } from '../support/plain-users.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { runKcat } from '../support/kcat.ts';

/** With `quota.window.num=2` the broker accepts the bytes of one second at once. */
const BYTES_PER_SECOND = 100_000;
const RECORD = 'x'.repeat(50_000);
const RECORDS = 4;

let broker: InProcessBroker;
let open: string;
beforeAll(async () => {
  broker = await startInProcess({
    memory: true,
    config: {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0,WS://127.0.0.1:0',
      'quota.window.num': '2',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': plainUsers(['alice', 'bob']),
    },
  });
  open = broker.addresses.websocket!;
});
afterAll(() => broker.dispose());

/** Runs the command in this process, and returns its exit code and its output. */
const quota = async (...args: readonly string[]) => {
  const texts = { out: '', err: '' };
  const outputTo = (name: keyof typeof texts) => ({
    isTerminal: false,
    columns: undefined,
    rows: undefined,
    write: async (chunk: string | Uint8Array) => void (texts[name] += String(chunk)),
  });
  const code = await odradek(['quota', ...args], {
    ...createNodeWorld('test', 0),
    environment: { ODRADEK_BROKERS: open },
    stdout: outputTo('out'),
    stderr: outputTo('err'),
  });
  return { code, ...texts };
};

/** Returns the client ids of a user that the broker has throttled, according to its metrics. */
const throttledClients = async (user: string): Promise<readonly string[]> => {
  const text = await (await fetch(`http://${new URL(open).host}/metrics`)).text();
  const line = /^kafka_client_throttled_seconds_total\{(.*)\} (\S+)$/gm;
  return [...text.matchAll(line)]
    .filter(([, labels, seconds]) => labels!.includes(`user="${user}"`) && Number(seconds) > 0)
    .map(([, labels]) => /client_id="([^"]*)"/.exec(labels!)![1]!);
};

/** Returns a client with the user's name as its client id, and the throttle times that it has received. */
const kafkaOf = (user: string) => {
  const throttleTimes: number[] = [];
  const kafka = new Kafka({
    brokers: [broker.bootstrap],
    clientId: user,
    sasl: { mechanism: 'plain', username: user, password: user },
    logLevel: logLevel.DEBUG,
    logCreator:
      () =>
      ({ log }) => {
        const ms = /throttling in effect for (\d+)ms/.exec(log.message)?.[1];
        if (ms !== undefined) throttleTimes.push(Number(ms));
      },
  });
  return { kafka, throttleTimes };
};

const sendAs = async (user: string): Promise<readonly number[]> => {
  const { kafka, throttleTimes } = kafkaOf(user);
  const producer = kafka.producer();
  await producer.connect();
  for (let sent = 0; sent < RECORDS; sent++)
    await producer.send({ topic: user, messages: [{ value: RECORD }] });
  await producer.disconnect();
  return throttleTimes;
};

it('the command sets, lists and removes quotas', async () => {
  expect(await quota('list')).toEqual({ code: 0, out: '', err: 'no quotas\n' });
  const both = ['--for-user', 'carol', '--for-every-client-id'];
  expect(await quota('set', 'producer_byte_rate=5', 'request_percentage=2.5', ...both)).toEqual({
    code: 0,
    out: '',
    err: 'set 2 quotas\n',
  });
  await quota('set', 'connection_creation_rate=100', '--for-ip', '10.0.0.1');
  const { out } = await quota('list');
  expect(out.split('\n').map((line) => line.trim().split(/ {2,}| (?=[A-Z])/))).toEqual([
    ['USER', 'CLIENT-ID', 'IP', 'QUOTA', 'VALUE'],
    ['-', '-', '10.0.0.1', 'connection_creation_rate', '100'],
    ['carol', '(default)', '-', 'producer_byte_rate', '5'],
    ['carol', '(default)', '-', 'request_percentage', '2.5'],
    [''],
  ]);
  expect((await quota('remove', 'producer_byte_rate', ...both)).err).toBe('removed 1 quota\n');
  expect((await quota('remove', ...both)).err).toBe('removed 1 quota\n');
  expect(await quota('remove', ...both)).toMatchObject({ code: 2 });
  expect((await quota('remove', '--for-ip', '10.0.0.1')).code).toBe(0);
  expect((await quota('list')).err).toBe('no quotas\n');
  expect(await quota('set', 'producer_byte_rate=0', '--for-user', 'carol')).toMatchObject({
    code: 1,
    err: expect.stringContaining('must be greater than 0') as string,
  });
});

it('KafkaJS waits as a producer and as a consumer, and other users do not', async () => {
  const rates = ['producer_byte_rate', 'consumer_byte_rate'];
  await quota('set', ...rates.map((key) => `${key}=${BYTES_PER_SECOND}`), '--for-user', 'alice');
  expect(Math.max(...(await sendAs('alice')))).toBeGreaterThan(0);
  expect(await sendAs('bob')).toEqual([]);
  expect(await throttledClients('alice')).toEqual(['alice']);
  expect(await throttledClients('bob')).toEqual([]);

  const { kafka, throttleTimes } = kafkaOf('alice');
  const consumer = kafka.consumer({ groupId: 'alice' });
  await consumer.connect();
  await consumer.subscribe({ topic: 'alice', fromBeginning: true });
  const lengths: number[] = [];
  await new Promise<void>((resolve, reject) => {
    const eachMessage = ({ message }: { message: { value: Buffer | null } }): Promise<void> => {
      if (lengths.push(message.value!.length) === RECORDS) resolve();
      return Promise.resolve();
    };
    consumer.run({ eachMessage }).catch(reject);
  });
  await consumer.disconnect();
  expect(lengths).toEqual(new Array<number>(RECORDS).fill(RECORD.length));
  expect(Math.max(...throttleTimes)).toBeGreaterThan(0);
});

it('kcat reports that the broker throttles it', async () => {
  await quota('set', `producer_byte_rate=${BYTES_PER_SECOND}`, '--for-client-id', 'kcat');
  const login = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN'];
  const user = ['sasl.username=bob', 'sasl.password=bob', 'client.id=kcat', 'batch.size=60000'];
  const { code, stderr } = await runKcat(
    [
      '-P',
      '-v',
      '-b',
      broker.bootstrap,
      '-t',
      'bob',
      ...[...login, ...user].flatMap((it) => ['-X', it]),
    ],
    { input: `${RECORD}\n`.repeat(RECORDS) },
  );
  expect(code).toBe(0);
  expect(stderr).toMatch(/throttled request for [1-9]\d*ms/);
  expect(await throttledClients('bob')).toEqual(['kcat']);
});

const kafka = await kafkaToCompare();
if (kafka !== undefined)
  it("Kafka's tool manages the same quotas", async () => {
    await using folder = await temporaryFolder();
    const settings = join(folder.path, 'client.properties');
    const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
    await writeFile(
      settings,
      [
        'security.protocol=SASL_PLAINTEXT',
        'sasl.mechanism=PLAIN',
        `sasl.jaas.config=${module} required username="bob" password="bob";`,
      ].join('\n'),
    );
    const tool = async (...args: readonly string[]) => {
      const { code, stdout, stderr } = await kafka.run('kafka.admin.ConfigCommand', [
        ...['--bootstrap-server', broker.bootstrap, '--command-config', settings],
        ...args,
      ]);
      expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
      return String(stdout);
    };
    const user = ['--entity-type', 'users', '--entity-name', 'java'];
    await tool('--alter', ...user, '--add-config', 'producer_byte_rate=1024,request_percentage=50');
    const both = [...user, '--entity-type', 'clients', '--entity-default'];
    await tool('--alter', ...both, '--add-config', 'consumer_byte_rate=2048');
    const ip = ['--entity-type', 'ips', '--entity-name', '10.0.0.9'];
    await tool('--alter', ...ip, '--add-config', 'connection_creation_rate=5');
    const { out } = await quota('list', '--for-user', 'java', '--json');
    expect(
      out
        .trim()
        .split('\n')
        .map((it) => JSON.parse(it) as object),
    ).toEqual([
      { user: 'java', clientId: null, key: 'consumer_byte_rate', value: 2048 },
      { user: 'java', key: 'producer_byte_rate', value: 1024 },
      { user: 'java', key: 'request_percentage', value: 50 },
    ]);
    expect(await tool('--describe', ...user)).toMatch(/'java' are .*producer_byte_rate=1024\.0/);
    expect(await tool('--describe', ...ip)).toContain('connection_creation_rate=5.0');
    await tool('--alter', ...ip, '--delete-config', 'connection_creation_rate');
    expect((await quota('list', '--for-ip', '10.0.0.9')).err).toBe('no quotas\n');
  });
