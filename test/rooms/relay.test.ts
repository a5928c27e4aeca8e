/** The hosts pass a page's request on, so the owners of its rooms find the same user in its cookie. */
import { expect, it } from 'vitest';
import { startBroker, startGateway } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import { quietLogger } from '../support/broker-logs.ts';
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
