/** Durable actors behind room servers that share the partitions. */
import { connect } from 'odradek';
import { startBroker, startGateway } from 'odradek/broker';
import { defineApp } from 'odradek/rooms';
import { durable, host } from 'odradek/xstate';
import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { logRecorder } from '../support/log-recorder.ts';
import { until } from '../support/until.ts';

const machine = createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});
const counters = durable('counter', machine, { partitions: 2 });
const app = defineApp({
  actors: [counters],
  authenticate: () => undefined,
  rooms: { 'counter/:id': { read: () => true, send: () => true } },
});
const PEERS = {
  'odradek.rooms.peers.port': 0,
  'odradek.rooms.peers.release': 'first',
  'odradek.rooms.peers.secret': 'a secret of at least 32 characters',
  'odradek.rooms.peers.standbys': 0,
};

it('one server reaches and removes the actors of all', async () => {
  const logger = logRecorder();
  const config = {
    ...PEERS,
    'offsets.topic.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
  };
  await using broker = await startBroker({ app, logger, config, port: 0 });
  await using gateway = await startGateway({ app, logger, config: PEERS, brokers: broker.brokers });
  await until(async () =>
    /odradek_rooms_shares\{role="owner"\} [1-9]/.test(await gateway.metrics()),
  );
  await using bus = await connect({ brokers: broker.brokers });
  await host(bus, [counters], { isAlone: true });
  await using ann = await gateway.connectAs({ id: 'ann' });
  for (const id of ['a', 'b', 'c', 'd', 'e', 'f']) {
    const counter = counters.get(ann, id);
    counter.subscribe(() => {});
    expect((await counter.ask({ type: 'add' })).context.count).toBe(1);
    await gateway.room(`counter/${id}`).delete();
    await until(() => !counter.getStatus().exists);
    expect((await counter.ask({ type: 'add' })).context.count).toBe(1);
  }
});
