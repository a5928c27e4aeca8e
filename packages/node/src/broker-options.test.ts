import { topic } from '@odradek/client';
import { silentLogger, type Logger } from '@odradek/ports';
import { afterEach, expect, it, vi } from 'vitest';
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
