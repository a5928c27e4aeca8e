/** Tests hosts of durable actors in virtual time: long absences, damaged and deleted records, and idleness. */
import { durable, durableRef, type Durable } from '@odradek/actors';
import { Bus, listOffsets } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { assign, createMachine, fromPromise, sendTo } from 'xstate';
import { ClusterWorld } from '../cluster-world.ts';
import { hostJobs } from '../testing/host-jobs.ts';
import { startClient } from '../workload/client-host.ts';
import { HostNode, type HostNodeOptions } from './host-node.ts';

const DAY_MS = 86_400_000;
const TIMEOUT_MS = 60_000;
const [EVENTS, STATE, INDEX] = ['events', 'state', 'index'].map(
  (name) => `odradek.actors.order.${name}`,
) as [string, string, string];

const note = (text: string) =>
  assign<Context, { type: string }, undefined, { type: string }, never>({
    notes: ({ context }) => [...context.notes, text],
  });
interface Context {
  readonly notes: readonly string[];
  readonly text?: string;
}

const machine = createMachine({
  context: { notes: [] } as Context,
  initial: 'unpaid',
  on: {
    add: { actions: note('added') },
    keep: { actions: assign({ text: ({ event }) => event['text'] }) },
  },
  states: {
    unpaid: { on: { pay: 'paid' }, after: { [TIMEOUT_MS]: 'expired' } },
    paid: { entry: note('paid') },
    expired: { entry: note('expired') },
  },
});
const orders = durable('order', machine, { partitions: 1 });

async function startWorld() {
  const settings = { 'log.cleaner.backoff.ms': '60000' };
  const world = new ClusterWorld({ seed: 1, jobs: hostJobs(), brokers: 1, settings });
  world.brokers[0]!.start();
  await world.until(() => world.brokers[0]!.isUp);
  const bus = new Bus(startClient(world.environment, 'program', 'program').cluster);
  let hosts = 0;
  const startHost = (kind: Durable = orders, options: Partial<HostNodeOptions> = {}): HostNode => {
    const all = { kindsOf: () => [kind], ...options };
    const node = new HostNode(world.environment, `h${++hosts}`, all);
    node.start();
    return node;
  };
  const ask = (id: string, type: string, more = {}) =>
    world.result(orders.get(bus, id).ask({ type, ...more }));
  const send = (id: string, type: string, more = {}) =>
    world.result(orders.get(bus, id).send({ type, ...more }));
  const notesOf = async (id: string) =>
    (await world.result(orders.get(bus, id).load())).context.notes;
  const endOf = async (topic: string, at: 'earliest' | 'latest' = 'latest') =>
    (await world.result(listOffsets(bus.cluster, topic, [0], at === 'latest' ? -1 : -2))).get(0)!;
  return { world, bus, startHost, ask, send, notesOf, endOf };
}

describe('a timer', () => {
  it('fires once after a day without a host, and loses to a payment that was sent in time', async () => {
    const { world, startHost, ask, send, notesOf } = await startWorld();
    const first = startHost();
    for (const id of ['early', 'late', 'never']) await ask(id, 'open');
    first.kill();
    await send('early', 'pay');
    await world.wait(2 * TIMEOUT_MS);
    await send('late', 'pay');
    await world.wait(DAY_MS);
    for (let start = 0; start < 2; start++) {
      const next = startHost();
      await world.wait(20_000);
      const notes = [await notesOf('early'), await notesOf('late'), await notesOf('never')];
      expect(notes).toEqual([['paid'], ['expired'], ['expired']]);
      next.kill();
    }
  });

  it('loses to a payment that was sent in time while the only host was frozen', async () => {
    const { world, startHost, ask, send, notesOf } = await startWorld();
    const { process } = startHost(orders, { isAlone: true });
    await ask('1', 'open');
    world.scheduler.pause(process!);
    await world.wait(TIMEOUT_MS / 2);
    await send('1', 'pay');
    await world.wait(TIMEOUT_MS);
    world.scheduler.resume(process!);
    expect(await notesOf('1')).toEqual(['paid']);
  });
});

describe('a host', () => {
  it('makes no requests but heartbeats and fetches while it is idle', async () => {
    const { world, startHost, ask } = await startWorld();
    const names = new Set<string>();
    startHost(orders, { onRequest: (_, name) => void names.add(name) });
    await ask('1', 'pay');
    await world.wait(20_000);
    names.clear();
    await world.wait(240_000);
    expect([...names].sort()).toEqual(['FetchRequest', 'HeartbeatRequest']);
  });

  it('that starts together with another repeats no step', async () => {
    const { world, bus, startHost } = await startWorld();
    const kind = durable('order', machine);
    const hosts = [startHost(kind), startHost(kind)];
    const ids = ['a', 'b', 'c', 'd', 'e', 'f'];
    for (let round = 1; round <= 20; round++) {
      const asked = ids.map((id) => kind.get(bus, id).ask({ type: 'add' }));
      for (const { context } of await world.result(Promise.all(asked)))
        expect(context.notes).toHaveLength(round);
      await world.wait(100);
    }
    await world.wait(10_000);
    expect(hosts.map(({ running }) => running.length)).toEqual([2, 2]);
    expect(hosts.flatMap(({ errors }) => errors)).toEqual([]);
  });

  it('goes on within a minute if its coordinator loses power while it joins', async () => {
    const { world, startHost, ask } = await startWorld();
    const [broker] = world.brokers;
    let joins = 0;
    const node = startHost(orders, {
      onRequest: (_, name) => void (name === 'JoinGroupRequest' && joins++),
    });
    // The first request only fetches a member id.
    await world.until(() => joins === 2);
    await world.wait(100);
    broker!.cutPower();
    await world.wait(1000);
    broker!.start();
    await world.wait(60_000);
    expect(node.running).toEqual([0]);
    expect((await ask('1', 'pay')).value).toBe('paid');
  });

  it('stores the steps before a newer snapshot, and leaves the rest to a newer host', async () => {
    const { world, bus, startHost, ask, send, notesOf } = await startWorld();
    const newer = durable('order', machine, { partitions: 1, version: 2, migrate: (it) => it });
    const first = startHost(newer, { isAlone: true });
    await ask('new', 'pay');
    first.kill();
    const before = orders.get(bus, 'old').ask({ type: 'pay' });
    await send('new', 'add');
    const older = startHost(orders, { isAlone: true });
    expect((await world.result(before)).value).toBe('paid');
    await world.wait(10_000);
    expect(older.errors).toEqual([expect.stringContaining('order/new waits for another host')]);
    older.kill();
    startHost(newer, { isAlone: true });
    expect(await notesOf('new')).toEqual(['paid', 'added']);
  });

  it('reports events that retention has deleted, and takes the later ones', async () => {
    const { world, bus, startHost, send, notesOf, endOf } = await startWorld();
    await send('1', 'add');
    await world.result(bus.admin.alterConfig({ topic: EVENTS }, { 'retention.ms': '60000' }));
    await world.wait(600_000);
    expect(await endOf(EVENTS, 'earliest')).toBe(1);
    await send('1', 'pay');
    const { errors } = startHost();
    expect(await notesOf('1')).toEqual(['paid']);
    expect(errors).toEqual([expect.stringContaining('retention has deleted the offsets 0 to 0')]);
  });

  it('starts a promise although the next event removes its actor', async () => {
    const { world, bus, startHost, send } = await startWorld();
    let runs = 0;
    const src = fromPromise(async () => void runs++);
    const kind = durable('order', createMachine({ invoke: { src } }), { partitions: 1 });
    await send('1', 'open');
    const removed = orders.get(bus, '1').remove();
    await world.wait(1000);
    startHost(kind);
    await world.result(removed);
    expect(runs).toBe(1);
  });

  it.each(['odradek.ask', 'odradek.author'])('goes on after a huge header %s', async (key) => {
    const { world, bus, startHost, ask, notesOf } = await startWorld();
    startHost();
    await ask('1', 'keep', { text: 'x'.repeat(300_000) });
    const headers = [{ key, value: utf8Encode('x'.repeat(800_000)) }];
    const record = { key: utf8Encode('order/1'), value: utf8Encode('no JSON'), headers };
    await world.result(bus.producer.send(EVENTS, record));
    expect(await notesOf('1')).toEqual([]);
  });

  it('sets aside the step that a broker has refused, and not the one that comes first next time', async () => {
    const { world, bus, startHost, send, notesOf } = await startWorld();
    const small = 'odradek.actors.small.events';
    const configs = { 'max.message.bytes': '1000' };
    await world.result(bus.admin.createTopic({ name: small, partitions: 1, configs }));
    const forward = sendTo(durableRef('small', '1'), ({ event }) => event);
    const forwarder = createMachine({
      context: { notes: [] } as Context,
      on: { text: { actions: [forward as never, note('sent')] } },
    });
    const kind = durable('order', forwarder, { partitions: 1 });
    await send('1', 'text', { text: 'x'.repeat(2000) });
    const first = startHost(kind, { isAlone: true });
    await world.until(() => first.errors.length > 0);
    world.scheduler.pause(first.process!);
    const second = startHost(kind, { isAlone: true });
    expect(await notesOf('1')).toEqual([]);
    second.kill();
    await send('1', 'text', { text: 'short' });
    world.scheduler.resume(first.process!);
    expect(await notesOf('1')).toEqual(['sent']);
  });
});

describe('a handle', () => {
  it('keeps to the time limit of its first question if no broker answers', async () => {
    const { world, bus, startHost, notesOf } = await startWorld();
    world.brokers[0]!.pause();
    const startMs = world.scheduler.nowMs;
    const asked = orders.get(bus, '1').ask({ type: 'pay' }, { timeoutMs: 1000 });
    await expect(world.result(asked)).rejects.toThrow('within 1000 ms');
    expect(world.scheduler.nowMs - startMs).toBeCloseTo(1000);
    world.brokers[0]!.resume();
    startHost();
    expect(await notesOf('1')).toEqual([]);
  });
});

describe('a takeover', () => {
  async function withCheckpoint() {
    const all = await startWorld();
    const { world, bus, startHost, ask, send, endOf } = all;
    const first = startHost(orders, { isAlone: true });
    for (const id of ['kept', 'removed']) await ask(id, 'pay');
    const soon = {
      'segment.ms': '1',
      'min.cleanable.dirty.ratio': '0',
      'delete.retention.ms': '1',
    };
    await world.result(bus.admin.alterConfig({ topic: STATE }, soon));
    await send('large', 'keep', { text: 'x'.repeat(450_000) });
    while ((await endOf(INDEX)) === 0) await send('large', 'add').then(() => world.wait(500));
    await world.result(orders.get(bus, 'removed').remove());
    for (const id of ['kept', 'later']) await ask(id, 'add');
    await ask('later', 'pay');
    first.kill();
    return all;
  }

  it('finds all actors if the last checkpoint is torn', async () => {
    const { world, bus, startHost, notesOf } = await withCheckpoint();
    const page = '"ids":["kept"],"offsets":[0],"due":[]';
    for (const text of [`{"previous":1,${page}}`, `{${page}}`, '{"ids":["ke']) {
      const record = { key: utf8Encode('0'), value: utf8Encode(text) };
      await world.result(bus.producer.send(INDEX, record));
      const next = startHost(orders, { isAlone: true });
      const notes = [await notesOf('kept'), await notesOf('removed'), await notesOf('later')];
      expect(notes).toEqual([['paid', 'added'], [], ['added', 'paid']]);
      next.kill();
    }
  });

  it('does not bring back an actor whose tombstone was compacted after the checkpoint', async () => {
    const { world, startHost, notesOf } = await withCheckpoint();
    // One compaction gives the tombstone its deadline, and a later one removes it.
    for (let round = 0; round < 3; round++) {
      const between = startHost(orders, { isAlone: true });
      await notesOf('kept');
      between.kill();
      await world.wait(200_000);
    }
    const next = startHost(orders, { isAlone: true });
    expect(await notesOf('kept')).toEqual(['paid', 'added']);
    // The checkpoint still has it.
    expect(next.host!.partitions).toMatchObject([{ actors: 4 }]);
    expect(await notesOf('removed')).toEqual([]);
    expect(next.host!.partitions).toMatchObject([{ actors: 3 }]);
    expect(next.errors).toEqual([]);
  });
});
