/**
 * Tests that a client in a web page loads each compression codec on demand, when it first reads or writes data with
 * that codec.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Bus, Cluster } from '@odradek/client';
import type { ProducerOptions, RetryPolicy } from '@odradek/client';
import { createBrowserClientHost } from '@odradek/web';
import { ALONE } from '../support/alone.ts';
import type { ControlledBroker } from '../support/broker-control.ts';
import { pageEnvironment } from './page-environment.ts';

const value = Array.from({ length: 500 }, (_, index) => ({ index, text: 'again and again' }));

describe('a client in a page', () => {
  let broker: ControlledBroker;
  beforeAll(async () => {
    broker = await pageEnvironment.brokers.start();
  });
  afterAll(() => pageEnvironment.brokers.dispose(broker));

  /** Each client has a host of its own, which has not loaded a codec yet. */
  const connect = (
    options: ProducerOptions = {},
    host = pageEnvironment.host(),
    retry: Partial<RetryPolicy> = {},
  ): Bus =>
    new Bus(new Cluster(host, { bootstrap: [pageEnvironment.endpointOf(broker)], retry }), options);

  it.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)(
    'loads the codec %s when it first writes or reads with it',
    async (compression) => {
      await using writer = connect({ compression });
      await writer.admin.createTopic({ name: compression, partitions: 1 });
      await writer.send(compression, { value });
      await using reader = connect();
      for await (const message of reader.consume(compression, { from: 'earliest' })) {
        expect(message.value).toEqual(value);
        break;
      }
    },
  );

  it('reports the missing file when zstd cannot be loaded', ALONE, async () => {
    const host = createBrowserClientHost({ zstdWasm: '/nowhere/zstd.wasm' });
    await using bus = connect({ compression: 'zstd' }, host, { timeoutMs: 1000 });
    await bus.admin.createTopic({ name: 'not-zstd', partitions: 1 });
    await expect(bus.send('not-zstd', { value: 1 })).rejects.toMatchObject({
      name: 'CodecUnavailable',
      message: expect.stringContaining('/nowhere/zstd.wasm'),
      cause: { name: 'CompressionError', kind: 'unsupported' },
    });
  });
});
