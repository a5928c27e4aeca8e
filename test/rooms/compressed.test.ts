/** A room server on a cluster that compresses, where one fetch can hold a thousand times its size. */
import { defineApp, topic } from '@odradek/rooms';
import { startRoomServer } from '@odradek/rooms/server';
import { createMemoryEngine, openStores } from '@odradek/rooms/store';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { quietLogger } from '../support/broker-logs.ts';

const RECORDS = 80;
const VALUE = new Uint8Array(250_000);
const files = topic('files', { value: 'bytes', partitions: 1 });
const app = defineApp({
  topics: [files],
  authenticate: () => undefined,
  rooms: { all: { read: () => true } },
});

it('unpacks a few megabytes at a time, and misses no record', async () => {
  const logger = quietLogger('the broker');
  await using broker = await startBroker({
    app,
    port: 0,
    config: { 'compression.type': 'gzip' },
    logger,
  });
  for (let at = 0; at < RECORDS; at++) await broker.room('all').publish(files, { value: VALUE });
  await using bus = await broker.connect();
  const { cluster } = bus;
  const ask = vi.spyOn(cluster, 'ask');
  const stores = openStores({ ...cluster.host, engine: createMemoryEngine(), logger });
  const server = startRoomServer({ app, cluster, stores, logger });
  onTestFinished(() => server.close());
  await server.ready;
  const offsets = ask.mock.calls.flatMap(([, , body]) => {
    const [, offset] = /"topic":"files".*"fetchOffset":(\d+)/.exec(JSON.stringify(body)) ?? [];
    return offset === undefined ? [] : Number(offset);
  });
  const steps = [...offsets, RECORDS].map((offset, at) => offset - (offsets[at - 1] ?? 0));
  expect(Math.max(...steps) * VALUE.length).toBeLessThan(5_000_000);
  expect((await server.listRooms('files')).rooms).toMatchObject([{ room: 'all', count: RECORDS }]);
});
