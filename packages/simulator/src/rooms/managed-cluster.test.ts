/** Tests rooms and actors on clusters that forbid settings, limit messages, or have a broker that hangs. */
import { durable } from '@odradek/actors';
import { Cluster } from '@odradek/client';
import { ErrorCode } from '@odradek/protocol';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { HostNode } from '../actors/host-node.ts';
import { numbers } from '../testing/test-app.ts';
import { ROOM, startUserWorld, verdictOn } from '../testing/user-world.ts';

interface Creation {
  readonly topics: readonly { name: string; configs?: readonly { name: string }[] }[];
}

function forbid(setting: string, errorCode: number): void {
  const { ask } = Cluster.prototype;
  const spy = vi.spyOn(Cluster.prototype, 'ask').mockImplementation(function (
    this: Cluster,
    ...args
  ) {
    const topics = args[1].request.info.name.startsWith('CreateTopics')
      ? (args[2] as Creation).topics
      : [];
    return topics.some(({ configs }) => configs?.some(({ name }) => name === setting))
      ? Promise.resolve({
          topics: topics.map(({ name }) => ({ name, errorCode, errorMessage: setting })),
        })
      : ask.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
}

describe('a forbidden topic setting', () => {
  it.each([ErrorCode.INVALID_CONFIG, ErrorCode.POLICY_VIOLATION])(
    'is left out by rooms and actors, and the others stay (error %i)',
    async (errorCode) => {
      forbid('segment.ms', errorCode);
      const { world, bus, open } = await startUserWorld();
      const page = await open('ann');
      expect(await verdictOn(page, page.write(ROOM, 'events', 1))).toBe('ok');
      const orders = durable('order', createMachine({}), { partitions: 1 });
      new HostNode(world.environment, 'host', { kindsOf: () => [orders] }).start();
      await world.result(orders.get(bus, '1').ask({ type: 'open' }));
      const settingOf = async (topic: string, name: string) =>
        (await world.result(bus.admin.describeConfig({ topic }, [name])))[0]!.value;
      const replies = 'odradek.actors.order.replies';
      expect(await settingOf(replies, 'segment.ms')).not.toBe('600000');
      expect(await settingOf(replies, 'segment.bytes')).toBe(String(128 * 1024 * 1024));
      expect(await settingOf(replies, 'retention.ms')).toBe('600000');
    },
  );

  it('is not left out if records would be lost without it', async () => {
    const { world, bus } = await startUserWorld();
    forbid('cleanup.policy', ErrorCode.POLICY_VIOLATION);
    const orders = durable('order', createMachine({}), { partitions: 1 });
    await expect(world.result(orders.get(bus, '1').ask({ type: 'open' }))).rejects.toThrow(
      'cleanup.policy',
    );
  });
});

it('passes on presence, rechecks and records although messages must be small', async () => {
  const settings = { 'message.max.bytes': '20000' };
  const { world, rules, open } = await startUserWorld({ servers: 2, settings });
  const [ann, bob] = [await open('ann'), await open('bob', 1)];
  const id = await bob.follow(ROOM, 'events');
  const rooms = numbers(40).map((at) => `team/${at}`);
  for (const room of rooms) {
    ann.send({ type: 'join', room });
    ann.send({ type: 'presence', room, state: JSON.stringify('x'.repeat(4000)) });
  }
  const far = world.servers[1]!.server!;
  await world.until(() => rooms.every((room) => far.room(room).members().length === 1), 10_000);
  expect(await verdictOn(ann, ann.write(ROOM, 'events', 'x'.repeat(30_000)))).toBe(
    'RecordTooLarge',
  );
  ann.write(ROOM, 'events', 'hello');
  await world.until(() => bob.values(id).includes('hello'), 10_000);
  rules.banned.add(`bob ${ROOM}`);
  const users = [...numbers(200).map((at) => `${at}`.padEnd(200, 'x')), 'bob'];
  await world.result(Promise.all(users.map((user) => world.servers[0]!.server!.recheck({ user }))));
  await world.until(() => bob.all('denied').length === 1, 1000);
});

it('tells the page of each signal and presence that is too large for the other servers', async () => {
  const lines: string[] = [];
  const { world, open } = await startUserWorld({
    servers: 2,
    sharesPartitions: false,
    settings: { 'message.max.bytes': '3000' },
    print: ({ text }) => void lines.push(text),
  });
  const [ann, bob] = [await open('ann'), await open('bob', 1)];
  for (const page of [ann, bob]) {
    page.send({ type: 'join', room: ROOM });
    page.send({ type: 'presence', room: ROOM, state: '1' });
  }
  await world.wait(5000);
  // The cluster refuses the first. The server then knows the limit, and does not send the second.
  for (const count of [1, 2]) {
    ann.send({ type: 'signal', room: ROOM, name: 'a', data: JSON.stringify('x'.repeat(4000)) });
    await world.wait(11_000);
    expect(lines.filter((line) => line.includes('miss a signal'))).toHaveLength(count);
  }
  const far = world.servers[1]!.server!.room(ROOM);
  expect(far.members()).toHaveLength(2);
  ann.send({ type: 'presence', room: ROOM, state: JSON.stringify('x'.repeat(4000)) });
  await world.until(() => far.members().length === 1, 5000);
  expect(ann.all('dropped')).toMatchObject(
    ['signal', 'signal', 'presence'].map((what) => ({ what, errorName: 'TooLarge' })),
  );
});

it.each([1, 2, 3])(
  'leaves broker %i as soon as it is replaced, although it only hangs',
  async (nodeId) => {
    const { world, open } = await startUserWorld({ brokers: 3 });
    // The clients' own timeout must not be what ends the wait.
    const server = world.servers[0]!;
    server.kill();
    Object.assign(world.environment, { requestTimeoutMs: 120_000 });
    server.start();
    await world.until(() => server.isReady);
    const page = await open('ann');
    const rooms = numbers(6).map((at) => `team/${at}`);
    const ids: number[] = [];
    for (const room of rooms) ids.push(await page.follow(room, 'events'));
    world.scheduler.pause(world.brokers[nodeId - 1]!.process!);
    for (const room of rooms) page.write(room, 'events', 'after');
    await world.until(() => ids.every((id) => page.records(id).length > 0), 25_000);
    expect(ids.flatMap((id) => page.values(id))).toEqual(rooms.map(() => 'after'));
  },
);
