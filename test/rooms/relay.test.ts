/** The hosts pass a page's request on, so the owners of its rooms find the same user in its cookie. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Cluster } from '@odradek/client';
import { createClientHost, startGateway as startListeningGateway } from '@odradek/node';
import { SignJWT, exportJWK, generateKeyPair } from 'jose';
import { expect, it } from 'vitest';
import { startBroker, startGateway } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { messages, siteOf, teamApp } from './hosting/team-site.ts';

const config = {
  'odradek.rooms.peers.host': '127.0.0.1',
  'odradek.rooms.peers.port': 0,
  'odradek.rooms.peers.release': 'first',
  'odradek.rooms.peers.secret': 'the secret of the two gateways here',
};

it('a page writes to a room through either gateway, with a WebSocket and over HTTP', async () => {
  const logger = quietLogger('servers');
  await using broker = await startBroker({ logger });
  const options = { app: teamApp(), brokers: broker.brokers, config, logger };
  await using first = await startGateway(options);
  await using second = await startGateway(options);
  const expected: string[] = [];
  for (const gateway of [first, second])
    for (const transport of ['auto', 'http'] as const) {
      await using site = await siteOf(gateway);
      const headers = { cookie: 'user=ann' };
      await using ann = await connect({ rooms: site.url, headers, transport });
      const room = ann.room('team/ann');
      const timeline = room.timeline(messages);
      timeline.subscribe(() => {});
      const write = await room.publish(messages, { value: transport });
      expect(await write.settled()).toMatchObject({ state: 'sent' });
      expected.push(`ann ${transport}`);
      await expect
        .poll(() => timeline.getSnapshot().messages.map((it) => `${it.author} ${it.value}`))
        .toEqual(expected);
    }
});

it("a room's owner verifies a token with the keys of the listener that its page has used", async () => {
  await using folder = await temporaryFolder();
  async function issuer(name: string) {
    const { publicKey, privateKey } = await generateKeyPair('ES256');
    const path = join(folder.path, name);
    await writeFile(path, JSON.stringify({ keys: [await exportJWK(publicKey)] }));
    const claims = new SignJWT({ sub: 'ann' }).setProtectedHeader({ alg: 'ES256' });
    return {
      keys: pathToFileURL(path).href,
      token: await claims.setExpirationTime('1h').sign(privateKey),
    };
  }
  const [common, staff, guests] = [
    await issuer('common'),
    await issuer('staff'),
    await issuer('guests'),
  ];
  const logger = quietLogger('servers');
  const app = teamApp({ authenticate: (_, { claims }) => claims && { id: String(claims['sub']) } });
  await using broker = await startBroker({
    logger,
    config: { 'offsets.topic.num.partitions': 1, 'group.initial.rebalance.delay.ms': 0 },
  });
  async function start() {
    const port = await freePort();
    const own = {
      listeners: `STAFF://127.0.0.1:0,GUESTS://127.0.0.1:${port}`,
      'listener.security.protocol.map': 'STAFF:WS,GUESTS:WS',
      'sasl.oauthbearer.jwks.endpoint.url': common.keys,
      'listener.name.staff.sasl.oauthbearer.jwks.endpoint.url': staff.keys,
      'listener.name.guests.sasl.oauthbearer.jwks.endpoint.url': guests.keys,
    };
    const entries = Object.entries({ ...config, ...own }).map(([key, value]) => ({
      key,
      value: String(value),
      origin: 'the test',
    }));
    const [host, brokerPort] = broker.brokers.split(':') as [string, string];
    const bootstrap = [{ host, port: Number(brokerPort) }];
    const dial = (): Cluster => new Cluster(createClientHost(), { bootstrap });
    const gateway = await startListeningGateway({ app, entries, connect: dial, logger });
    return { gateway, port, [Symbol.asyncDispose]: () => gateway.stop() };
  }
  await using first = await start();
  await using second = await start();
  for (const { gateway, port } of [first, second]) {
    await using site = await siteOf(gateway.rooms!);
    for (const [rooms, { token }] of [
      [`ws://127.0.0.1:${port}/bus`, guests],
      [site.url, common],
    ] as const)
      for (const transport of ['auto', 'http'] as const) {
        await using ann = await connect({ rooms, transport, credentials: async () => token });
        const write = await ann.room('team/ann').publish(messages, { value: transport });
        expect(await write.settled()).toMatchObject({ state: 'sent' });
      }
  }
});
