/** The data browser with ACLs, through gateways, with peers, and on topics that take no edits. */
import { durable } from '@odradek/actors';
import { Cluster } from '@odradek/client';
import { createAcls, type Acl } from '@odradek/client/acls';
import { createClientHost, startGateway } from '@odradek/node';
import { defineApp } from '@odradek/rooms/app';
import { controlTopicOf, openRoomData } from '@odradek/rooms/operator';
import { yjsTopic } from '@odradek/yjs';
import { expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import {
  startBroker,
  startGateway as startPeer,
} from '../../../packages/node/src/entries/broker.ts';
import { addressOf, gatewayTo } from '../../gateway/tools.ts';
import { logRecorder } from '../../support/log-recorder.ts';
import { plainUsers } from '../../support/plain-users.ts';
import { until } from '../../support/until.ts';
import { allRecords, chat, issues, member, operatorAt, prices, problemOf } from './app.ts';

const RULES = {
  name: 'browsed',
  authenticate: () => undefined,
  rooms: { 'team/:id': { read: () => true } },
};
const app = defineApp({ ...RULES, topics: { issues, prices, chat } });
const room = 'team/a';
const NEW_ROW = { table: 'work', id: { key: 'a' }, value: { title: 'a' }, expectedOffset: null };
const CONTROL = controlTopicOf(app.name);

const allow = (user: string, operation: Acl['operation'], ...topics: string[]): Acl[] =>
  topics.map((resourceName) => ({
    resourceType: 'TOPIC',
    resourceName,
    patternType: 'LITERAL',
    principal: `User:${user}`,
    host: '*',
    operation,
    permission: 'ALLOW',
  }));
const ACLS = [
  ...allow('consumer', 'READ', '*'),
  ...allow('reader', 'READ', '*'),
  ...allow('reader', 'WRITE', CONTROL),
  ...allow('worker', 'READ', CONTROL, 'work'),
  ...allow('worker', 'WRITE', CONTROL, 'work', 'prices'),
];
const LISTENER = { listeners: 'SASL_PLAINTEXT://127.0.0.1:0', 'sasl.enabled.mechanisms': 'PLAIN' };
const SECURED = {
  ...LISTENER,
  'super.users': 'User:admin',
  'sasl.jaas.config': plainUsers(['admin', 'nobody', 'consumer', 'reader', 'worker']),
};
const GATEWAYS = {
  'a gateway with ACLs': {
    config: SECURED,
    acls: ACLS.map((acl) => JSON.stringify(acl)).join('\n'),
  },
  'a gateway that forwards logins': {
    config: { ...LISTENER, 'odradek.gateway.forward.logins': 'true' },
    acls: undefined,
  },
};

async function gatewayWithApp(brokers: string, kind: keyof typeof GATEWAYS) {
  const { config, acls } = GATEWAYS[kind];
  const bootstrap = [{ host: '127.0.0.1', port: Number(brokers.split(':')[1]) }];
  const running = await startGateway({
    app,
    acls,
    logger: logRecorder(),
    entries: Object.entries(config).map(([key, value]) => ({ key, value, origin: 'test' })),
    connect: (sasl = { mechanism: 'plain', username: 'admin', password: 'admin' }) =>
      new Cluster(createClientHost(), { bootstrap, sasl }),
  });
  await running.rooms!.room(room).read(chat);
  return { brokers: addressOf(running), [Symbol.asyncDispose]: running.stop };
}

it.each(['a broker', 'a gateway with ACLs', 'a gateway that forwards logins'] as const)(
  'applies the rights of each operator in %s',
  async (kind) => {
    await using broker = await startBroker({
      config: SECURED,
      logger: logRecorder(),
      ...(kind === 'a broker' && { app }),
    });
    using admin = operatorAt(broker.brokers, 'admin');
    await createAcls(admin.cluster, ACLS);
    await using gateway =
      kind === 'a broker' ? undefined : await gatewayWithApp(broker.brokers, kind);
    const { brokers } = gateway ?? broker;

    for (const user of ['nobody', 'consumer']) {
      using data = operatorAt(brokers, user);
      for (const call of [() => data.tables(), () => data.user({ id: 'ann' })])
        expect(await problemOf(call())).toMatch(/^NotAllowed: .*browsed.control/);
    }

    using worker = operatorAt(brokers, 'worker');
    await worker.edit({ ...NEW_ROW, room });
    expect((await worker.tables()).map((it) => [it.name, it.whyReadOnly])).toEqual([
      ['work', undefined],
    ]);
    expect(await worker.counts({ room })).toEqual({ work: 1 });
    const other = { ...NEW_ROW, room, table: 'prices', count: 1, user: { id: 'ann' } };
    for (const call of [
      'rows',
      'record',
      'history',
      'relations',
      'revision',
      'edit',
      'tryWrite',
    ] as const)
      expect(await problemOf(worker[call](other))).toMatch(/^NotAllowed: .*READ on TOPIC prices/);

    using reader = operatorAt(brokers, 'reader');
    expect(await allRecords(reader, { room, table: 'work' })).toHaveLength(1);
    expect((await reader.tables())[0]!.whyReadOnly).toContain('WRITE');
    expect(await problemOf(reader.edit({ ...NEW_ROW, room }))).toMatch(
      /^NotAllowed: .*WRITE on TOPIC work/,
    );
  },
);

it('is not forwarded by a gateway without the app', async () => {
  await using broker = await startBroker({ app, logger: logRecorder() });
  const gateway = await gatewayTo([broker.brokers]);
  onTestFinished(gateway.stop);
  using data = operatorAt(addressOf(gateway));
  expect(await problemOf(data.tables())).toMatch(/^NoServer/);
});

it('reaches the rooms and the users of a peer', async () => {
  const config = {
    'odradek.rooms.peers.port': 0,
    'odradek.rooms.peers.release': 'first',
    'odradek.rooms.peers.secret': 'a secret of at least 32 characters',
    'odradek.rooms.peers.standbys': 0,
  };
  const ofCluster = {
    'num.partitions': 2,
    'offsets.topic.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
  };
  const logger = logRecorder();
  await using broker = await startBroker({ app, logger, config: { ...config, ...ofCluster } });
  await using peer = await startPeer({ app, logger, config, brokers: broker.brokers });
  await until(async () => /shares\{role="owner"\} [1-9]/.test(await peer.metrics()));
  using data = operatorAt(broker.brokers);
  await peer.connectAs(member('ann', 'boss'));
  await expect.poll(() => data.user({ id: 'ann' })).toEqual({ id: 'ann', roles: ['boss'] });
  for (const name of 'abcdef') {
    const edit = { ...NEW_ROW, room: `team/${name}` };
    const { offset } = await data.edit(edit);
    expect(await problemOf(data.edit(edit))).toMatch(/^Conflict/);
    expect(await problemOf(data.edit({ ...edit, value: {} }))).toMatch(/^SchemaMismatch/);
    expect(
      await allRecords(data, { room: edit.room, table: 'work', user: { id: 'ann' } }),
    ).toMatchObject([{ key: 'a', offset }]);
  }
});

it('works on at most 16 requests at a time', async () => {
  const waiting: ((isAllowed: boolean) => void)[] = [];
  const rooms = {
    [room]: { read: () => new Promise<boolean>((resolve) => waiting.push(resolve)) },
  };
  const slow = defineApp({ ...RULES, topics: [chat], rooms, limits: { ruleTimeoutMs: 60_000 } });
  await using broker = await startBroker({ app: slow, logger: logRecorder() });
  using data = operatorAt(broker.brokers);
  const calls = Array.from({ length: 16 }, () =>
    openRoomData(data.cluster, app.name).access({ room, user: { id: 'ann' } }),
  );
  await until(() => waiting.length === 16);
  expect(await problemOf(data.tables())).toMatch(/^Unavailable: .*busy/);
  for (const answer of waiting) answer(true);
  await Promise.all(calls);
  expect(await data.tables()).toHaveLength(1);
});

it('refuses edits of actors and of Yjs documents', async () => {
  const actors = [durable('lamp', createMachine({}))];
  await using broker = await startBroker({
    app: defineApp({ ...RULES, topics: [yjsTopic('texts')], actors }),
    logger: logRecorder(),
  });
  using data = operatorAt(broker.brokers);
  const tables = await data.tables();
  expect(tables.map((it) => /Yjs|actors/.exec(it.whyReadOnly!)?.[0])).toEqual([
    'Yjs',
    'actors',
    'actors',
  ]);
  for (const { name, whyReadOnly } of tables)
    expect(await problemOf(data.edit({ ...NEW_ROW, room, table: name }))).toBe(
      `NotAllowed: ${whyReadOnly}`,
    );
});
