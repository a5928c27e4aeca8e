/** The rows with which servers of 750afcde have listed themselves in the state topic. */
import { topic } from '@odradek/client';
import { defineApp } from '@odradek/rooms/app';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';

const app = defineApp({
  topics: [topic('tasks', { keep: 'latest' })],
  authenticate: () => undefined,
  rooms: { team: { read: () => true } },
});
const ROWS = {
  'silent:/data/~derived/rooms': '{"server":"c2lsZW50AAA"}',
  'retired:/data/~derived/rooms': '{"server":"cmV0aXJlZAA","missedMs":1700000000000}',
};

it('names such a server in the result of an erasure, unless it was missed long ago', async () => {
  await using broker = await startBroker({ app, port: 0 });
  await using bus = await connect({ brokers: broker.brokers });
  const state = topic('odradek.rooms.app.state', { key: 'string', value: 'string' });
  for (const [place, value] of Object.entries(ROWS))
    await bus.send(state, { key: `\u0000servers|${place}`, value });
  expect(await broker.room('team').delete()).toMatchObject({
    isErased: false,
    remaining: [{ until: expect.stringContaining('silent:/data/~derived/rooms answers') }],
  });
});
