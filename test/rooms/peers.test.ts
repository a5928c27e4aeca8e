/** A broker and gateways in Node that share the rooms of an app. */
import { expect, it } from 'vitest';
import { startBroker, startGateway } from '../../packages/node/src/entries/broker.ts';
import { createAuthority } from '../support/certificates.ts';
import { freePort } from '../support/free-port.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { until } from '../support/until.ts';
import { teamApp } from './hosting/team-site.ts';

const app = teamApp();
const PEERS = {
  'odradek.rooms.peers.port': 0,
  'odradek.rooms.peers.release': 'first',
  'odradek.rooms.peers.secret': 'a secret of at least 32 characters',
  'odradek.rooms.peers.standbys': 0,
};
const CLUSTER = {
  'num.partitions': 2,
  'offsets.topic.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
};
const ROOMS = ['bob', 'carl', 'dora', 'emil', 'fay', 'gus'].map((name) => `team/ann+${name}`);

const figureOf = async (server: { metrics(): Promise<string> }, series: string): Promise<number> =>
  Number.parseFloat((await server.metrics()).split(`\nodradek_rooms_${series} `)[1]!);

it.each([false, true])(
  'reach all rooms through each server, and hand over (TLS: %s)',
  async (tls) => {
    await using authority = await createAuthority();
    const prefix = 'listener.name.rooms_peers.ssl';
    const config = {
      ...PEERS,
      'odradek.rooms.peers.tls': tls,
      [`${prefix}.keystore.type`]: 'PEM',
      [`${prefix}.keystore.location`]: (await authority.issue('server', '/CN=server')).store,
      [`${prefix}.truststore.type`]: 'PEM',
      [`${prefix}.truststore.location`]: authority.certificate,
      [`${prefix}.client.auth`]: 'required',
    };
    const logger = logRecorder();
    await using broker = await startBroker({ app, logger, config: { ...CLUSTER, ...config } });
    await using gateway = await startGateway({ app, logger, config, brokers: broker.brokers });
    await until(async () => (await figureOf(gateway, 'shares{role="owner"}')) > 0);
    for (const room of ROOMS) await gateway.room(room).publish('messages', { value: 'server' });
    const ann = await gateway.connectAs({ id: 'ann' });
    for (const room of ROOMS)
      await (await ann.room(room).publish('messages', { value: 'page' })).settled();
    expect(await figureOf(gateway, 'peer_bytes_total{direction="sent"}')).toBeGreaterThan(0);
    await gateway.stop();
    for (const room of ROOMS)
      expect(await broker.room(room).read('messages')).toMatchObject([
        { value: 'server' },
        { value: 'page' },
      ]);
    expect(logger.problems).not.toMatch(/link|NO EFFECT|taken over/);
  },
);

it.each([
  [{ 'odradek.rooms.peers.port': 0 }, /needs odradek.rooms.peers.secret/],
  [{ ...PEERS, 'odradek.rooms.peers.secret': 'short' }, /at least 32 characters/],
  [
    { ...PEERS, 'odradek.rooms.peers.host': '0.0.0.0' },
    /set odradek.rooms.peers.advertised.address/,
  ],
  [{ ...PEERS, 'odradek.rooms.peers.tls': true }, /TLS needs a certificate/],
])('do not start with %o', async (config, message) => {
  const logger = logRecorder();
  await expect(startBroker({ app, logger, config })).rejects.toThrow(message);
  await using plain = await startBroker({ logger });
  await expect(startGateway({ app, logger, config, brokers: plain.brokers })).rejects.toThrow(
    message,
  );
});

it('answer nobody who lacks the secret', async () => {
  const port = await freePort();
  const config = { ...CLUSTER, ...PEERS, 'odradek.rooms.peers.port': port };
  await using broker = await startBroker({ app, logger: logRecorder(), config });
  await expect(fetch(`http://127.0.0.1:${port}/`)).rejects.toThrow('fetch failed');
  await until(async () => (await figureOf(broker, 'peer_failures_total')) === 1);
});
