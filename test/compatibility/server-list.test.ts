/** The rows with which servers of 750afcde and 5c44ce97 have listed themselves in the state topic. */
import { topic } from '@odradek/client';
import { defineApp } from '@odradek/rooms/app';
import { expect, it } from 'vitest';
import { createNodeLogger, startBroker } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';

const app = defineApp({
  topics: [topic('tasks', { keep: 'latest' })],
  authenticate: () => undefined,
  rooms: { team: { read: () => true } },
});
const state = topic('odradek.rooms.app.state', { key: 'string', value: 'string' });
const STOPPED_ROW = '{"server":"c3RvcHBlZAA","stoppedMs":1700000000000}';
const ROWS = {
  'silent:/data/~derived/rooms': '{"server":"c2lsZW50AAA"}',
  'retired:/data/~derived/rooms': '{"server":"cmV0aXJlZAA","missedMs":1700000000000}',
};

it('names such a server in the result of an erasure, unless it was missed long ago', async () => {
  await using broker = await startBroker({ app, port: 0 });
  await using bus = await connect({ brokers: broker.brokers });
  for (const [place, value] of Object.entries(ROWS))
    await bus.send(state, { key: `\u0000servers|${place}`, value });
  expect(await broker.room('team').delete()).toMatchObject({
    isErased: false,
    remaining: [{ until: expect.stringContaining('silent:/data/~derived/rooms answers') }],
  });
});

it('warns once of a server that has noted its stop, and does not wait for it', async () => {
  const log: string[] = [];
  const logger = createNodeLogger({ write: (line) => log.push(line) });
  await using broker = await startBroker({ app, port: 0, logger });
  await using bus = await connect({ brokers: broker.brokers });
  await bus.send(state, { key: '\u0000servers|stopped:/data/~derived/rooms', value: STOPPED_ROW });
  for (let round = 0; round < 2; round++)
    expect(await broker.room('team').delete()).toMatchObject({ isErased: true });
  expect(log.filter((line) => line.includes('a stopped server may still have'))).toEqual([
    expect.stringContaining('stopped:/data/~derived/rooms'),
  ]);
});
