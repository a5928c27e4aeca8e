/** Small inputs of ZooKeeper's protocol that ask for much memory or work. */
import { createNodeClock } from '@odradek/node';
import { dialTcp } from '@odradek/transport/tcp';
import { OpCode, TestClient, check, create, setData } from '@odradek/zookeeper/testing';
import { expect } from 'vitest';
import { joined, repeated } from '../harness/mutation.ts';
import { LONG_ACL, encoded, packet, read, requests, times } from '../inputs/zookeeper.ts';
import { Stranger, type Ports, type Scenario } from './stranger.ts';

async function withClient(ports: Ports, use: (client: TestClient) => Promise<void>): Promise<void> {
  const connection = await dialTcp({ host: '127.0.0.1', port: ports.zookeeper });
  const client = await TestClient.connect(connection, {
    clock: createNodeClock(),
    timeoutMs: 600_000,
  });
  await use(client).finally(() => client.raw.disconnect());
}

const longWatches = (count: number): Uint8Array =>
  Buffer.concat(
    times(count, (at) => packet(encoded(read(OpCode.exists, `/${at}`.padEnd(1_000, 'w'), true)))),
  );

/** Resolves when the broker has answered the earlier requests, or has closed the connection. */
const answered = (stranger: Stranger): Promise<unknown> =>
  stranger
    .send(packet(encoded(read(OpCode.sync, '/all answered'))))
    .receives('all answered')
    .catch(() => {});

export const SHORT_ZOOKEEPER_SCENARIOS: Readonly<Record<string, Scenario>> = {
  async 'watches on long paths'(ports) {
    using stranger = Stranger.ofZooKeeper(ports).send(
      longWatches(10_000),
      packet(encoded(read(OpCode.sync, '/all answered'))),
    );
    await expect(stranger.receives('all answered')).rejects.toThrow('closed without');
  },
  'ACLs that repeat the logins': (ports) =>
    withClient(ports, async (client) => {
      for (let at = 0; at < 60; at++) await client.raw.logIn(`${'a'.repeat(2_000)}${at}:secret`);
      const aclOf = (count: number) =>
        times(count, (permissions) => ({ permissions, scheme: 'auth', id: '' }));
      expect(await client.write(create('/auth', '', { acl: aclOf(17) }))).toEqual({
        code: 'invalidAcl',
      });
      const { results } = await client.multi(
        times(1_000, (at) => create(`/auth${at}`, '', { acl: aclOf(15) })),
      );
      expect(results!.map(({ code }) => code)).toContain('quotaExceeded');
    }),
};

export const LONG_ZOOKEEPER_SCENARIOS: Readonly<Record<string, Scenario>> = {
  async 'watches on long paths over many connections'(ports) {
    const watches = longWatches(7_000);
    const strangers = times(30, () => Stranger.ofZooKeeper(ports).send(watches));
    await Promise.all(strangers.map(answered));
    await Promise.any(strangers.map((it) => it.closed));
    await Promise.all(strangers.map((it) => it.end()));
  },
  async 'the most expensive requests'(ports) {
    await withClient(ports, async (client) => {
      await client.multi([create('/guarded', '', { acl: LONG_ACL }), create('/wide')]);
      for (let batch = 0; batch < 10; batch++)
        await client.multi(times(2_000, (at) => create(`/wide/${batch}-${at}`)));
    });
    for (const request of Object.values(requests.costly!)) {
      using stranger = Stranger.ofZooKeeper(ports).send(repeated(packet(request(1_000_000)), 3));
      await answered(stranger);
    }
    const reads = [OpCode.getChildren, OpCode.getAllChildrenNumber].map((it) =>
      packet(encoded(read(it, '/wide'))),
    );
    using stranger = Stranger.ofZooKeeper(ports).send(repeated(joined(...reads), 500));
    await answered(stranger);
  },
  async 'many events for many watchers'(ports) {
    // The mode 1, a recursive watch, has the place of the version.
    const watch = { ...check('/', 1), opCode: OpCode.addWatch };
    const watchers = times(40, () => Stranger.ofZooKeeper(ports).send(packet(encoded(watch))));
    await Promise.all(watchers.map(answered));
    await withClient(ports, async (client) => {
      await client.multi([...times(5_000, () => setData('/wide', '')), create('/last event')]);
    });
    await Promise.all(watchers.map((it) => it.receives('/last event').then(() => it.end())));
  },
};

/** Nearly fills a request of 1 MiB. */
export const largestMulti: Scenario = (ports) =>
  withClient(ports, async (client) => {
    const { results } = await client.multi(times(18_000, (at) => create(`/${at}`)));
    expect(results).toHaveLength(18_000);
  });
