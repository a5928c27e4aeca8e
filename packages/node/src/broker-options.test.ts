import { Cluster, readTopic, topic } from '@odradek/client';
import { silentLogger, type Logger } from '@odradek/ports';
import { defineApp } from '@odradek/rooms/app';
import { afterEach, expect, it, vi } from 'vitest';
import { createClientHost } from './client-host.ts';
import { BrokerConfigError, startBroker, type BrokerOptions } from './entries/broker.ts';

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

async function warningsOf(options: object): Promise<string[]> {
  const warnings: string[] = [];
  const logger: Logger = { ...silentLogger, warn: (message) => void warnings.push(message) };
  await (await startBroker({ ...options, logger })).stop();
  return warnings;
}

it('a broker in memory warns in production, and only there', async () => {
  expect(await warningsOf({})).toEqual([]);
  vi.stubEnv('NODE_ENV', 'production');
  expect(await warningsOf({})).toEqual([expect.stringMatching(/in memory.*`dataDir`/)]);
});

it('`console` as the logger is refused with a remedy', async () => {
  const starting = startBroker({ logger: console as never });
  await expect(starting).rejects.toThrow(/`logger` needs.*createNodeLogger/);
  await expect(starting).rejects.toThrow(BrokerConfigError);
});

it('an app in place of the options is refused', async () => {
  const app = defineApp({ topics: [], authenticate() {}, rooms: { a: { read: () => true } } });
  await expect(startBroker(app as BrokerOptions)).rejects.toThrow('pass { app }');
});

it('a port may be a string, and an extra key goes to the log', async () => {
  expect(await warningsOf({ port: '0', region: 'eu' })).toEqual([
    expect.stringContaining('`region`'),
  ]);
});

it.each([{ datadir: 'data' }, { port: 'http' }, { dataDir: 7 }])(
  '%j is an error of the configuration',
  async (options) => {
    await expect(startBroker(options as BrokerOptions)).rejects.toThrow(BrokerConfigError);
  },
);

it("passing Odradek's own objects on gives no warning, and an extra key only one", async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  await using broker = await startBroker();
  await using bus = await broker.connect({ region: 'eu' } as object);
  const notes = topic('notes', { keep: 'latest' });
  await bus.admin.ensureTopic(notes);
  await bus.send(notes, { key: 'a', value: 1 });
  for await (const message of bus.consume(notes, { from: 'earliest', concurrency: 1 })) {
    await bus.send(notes, message);
    break;
  }
  expect(warn.mock.calls).toEqual([[expect.stringContaining('connect: `region`')]]);
});

it('values that have their intended effect pass although the types forbid them', async () => {
  await using broker = await startBroker();
  const options = { producer: { compression: false }, closeTimeoutMs: '5000', onError: '' };
  await using bus = await broker.connect(options as object);
  await bus.admin.createTopic({ name: 'notes', partitions: 1 });
  await bus.producer.send('notes', { key: 'a', value: '"é"' } as never);
  for await (const message of bus.consume('notes', { from: 'earliest' })) {
    expect(message).toMatchObject({ key: 'a', value: 'é' });
    break;
  }
  const sasl = { mechanism: 'plain', username: 7, password: Buffer.from('secret') } as never;
  const bootstrap = [{ host: '127.0.0.1', port: 1 }];
  new Cluster(createClientHost({ tls: 'true' as never }), { bootstrap, sasl }).close();
  const tree = await bus.coordination();
  await tree.join('/workers', { name: 42 as never });
  expect(await tree.children('/workers')).toEqual(['42']);
  await bus.close({ timeoutMs: '5000' as never });
});

it('options that would be lost are refused', async () => {
  await expect(startBroker(Promise.resolve({ dataDir: 'data' }) as object)).rejects.toThrow(
    'are a promise',
  );
  await using broker = await startBroker();
  await using bus = await broker.connect();
  const headers = new Headers({ trace: '1' }) as never;
  await expect(bus.send('notes', { value: 1, headers })).rejects.toThrow('instance of Headers');
  const reading = readTopic(bus.cluster, { topic: 'notes', from: { timestamp: 1 } as never });
  await expect(reading.next()).rejects.toThrow('Did you mean `timestampMs`?');
});
