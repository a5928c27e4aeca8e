/**
 * Tests views and collections whose own changes the server has, while the local copy of the topic does not have them yet.
 * The local broker runs in this process, and a test can pause its mirror.
 */
import { createCollection } from '@tanstack/db';
import { Admin, Bus, Producer, listOffsets, topic, type Cluster } from '@odradek/client';
import { Outbox, OutboxSender } from '@odradek/client/outbox';
import { view } from '@odradek/state';
import { topicCollection } from '@odradek/state/tanstack-db';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Fates } from '../../packages/client/src/outbox/fates.ts';
import { UNCOPIED_MAX } from '../../packages/client/src/outbox/uncopied.ts';
import { Snapshots } from '../../packages/state/src/snapshots.ts';
import { Absence } from '../../packages/state/src/tombstones.ts';
import { OutboxSetup, text } from '../outbox/outbox-setup.ts';
import { startMirroring } from '../support/mirroring-broker.ts';

const sales = topic<string, number>('sales');
const EARLIEST = -2;
const LATEST = -1;
const LACKS = 'lacks more changes of this browser than the outbox keeps';

async function start(partitions = 1) {
  const setup = await OutboxSetup.start();
  onTestFinished(() => setup[Symbol.asyncDispose]());
  const server = setup.serverCluster();
  const admin = new Admin(server);
  await admin.createTopic({ name: sales.name, partitions });
  const here = await startMirroring([{ host: '127.0.0.1', port: setup.proxy.port }], [sales.name]);
  onTestFinished(() => here[Symbol.asyncDispose]());
  const local = Object.assign(here.cluster, { isMirrored: (name: string) => name === sales.name });
  const sender = new OutboxSender(local, server, { retry: { backoffMs: 20, backoffMaxMs: 100 } });
  onTestFinished(() => sender.close());
  const first = await Outbox.open(local);
  onTestFinished(() => first.close());
  const copied = () => here.mirror.getSnapshot().topics[0]?.lag === 0;
  await expect.poll(copied).toBe(true);

  /** Sends `count` records with the value 1, in rounds of 500. */
  async function send(count: number): Promise<void> {
    for (let done = 0; done < count; done += 500) {
      const round = Array.from({ length: Math.min(500, count - done) }, (_, at) =>
        first.append(sales.name, { key: text(`k${done + at}`), value: text('1') }),
      );
      await Promise.all(round);
      await first.flush();
    }
  }

  /** The bus of a page that is loaded now, and whose copy cannot catch up. */
  async function load() {
    const outbox = await Outbox.open(local);
    onTestFinished(() => outbox.close());
    const bus = new Bus(local, {});
    return {
      cluster: local,
      admin: bus.admin,
      newConsumer: bus.newConsumer.bind(bus),
      send: bus.send.bind(bus),
      outbox,
      mirrored: async () => false,
    };
  }

  function open(mirrored: () => Promise<boolean> = async () => false) {
    const bus = load().then((it) => ({ ...it, mirrored }));
    const total = view({ bus, topic: sales, initial: 0, reduce: (n, it) => n + it.value });
    onTestFinished(() => total.close());
    return total;
  }

  function collect() {
    const rows = createCollection(
      topicCollection({
        bus: load(),
        topic: sales,
        toRow: ({ key }) => ({ id: key! }),
        toMessage: ({ id }) => ({ key: id, value: 1 }),
        getKey: ({ id }: { id: string }) => id,
      }),
    );
    onTestFinished(() => rows.cleanup());
    return rows;
  }

  async function sum() {
    const total = open();
    const shown: number[] = [];
    total.subscribe(() => shown.push(total.getSnapshot()));
    await total.ready;
    return { total, shown };
  }

  const outboxStart = async () =>
    (await listOffsets(local, first.topics.entries, [0], EARLIEST)).get(0)!;
  const untilCopied = () => here.untilEqual(server, sales.name);
  const pause = (isPaused: boolean) => here.mirror.setRoom(!isPaused);
  return {
    setup,
    server,
    admin,
    first,
    sender,
    send,
    load,
    open,
    collect,
    sum,
    outboxStart,
    untilCopied,
    pause,
  };
}

it.each([
  [7, 1],
  [7, 3],
  [3_500, 1],
  [3_500, 3],
])(
  'a new view has %i sent records that the copy of %i partitions lacks, once',
  async (count, partitions) => {
    const { send, sum, untilCopied, pause } = await start(partitions);
    await send(20);
    await untilCopied();
    await expect.poll((await sum()).total.getSnapshot).toBe(20);
    pause(true);
    await send(count);
    const { total, shown } = await sum();
    expect(total.getSnapshot()).toBe(20 + count);
    expect(shown.length).toBeLessThan(10);

    pause(false);
    await untilCopied();
    await send(1);
    await expect.poll(total.getSnapshot).toBe(21 + count);
    expect(Math.max(...shown)).toBe(21 + count);
  },
);

it('a new collection has the latest of the sent and the pending changes of a row', async () => {
  const { first, sender, load, pause } = await start();
  const write = (id: string, n: number) =>
    first.append(sales.name, { key: text(id), value: text(JSON.stringify({ id, n })) });
  pause(true);
  await Promise.all([write('a', 1), write('b', 1), write('a', 2)]);
  await first.flush();
  await sender.close();
  await write('b', 2);
  const getKey = ({ id }: { id: string; n: number }) => id;
  const rows = createCollection(topicCollection({ bus: load(), topic: sales.name, getKey }));
  onTestFinished(() => rows.cleanup());
  const all = await rows.toArrayWhenReady();
  expect(all.map(({ id, n }) => `${id}${n}`).toSorted()).toEqual(['a2', 'b2']);
});

it('the outbox deletes sent records when the copy has them', async () => {
  const { send, outboxStart, untilCopied, pause } = await start();
  pause(true);
  await send(3_000);
  expect(await outboxStart()).toBe(0);
  pause(false);
  await untilCopied();
  await send(1);
  await expect.poll(outboxStart).toBeGreaterThanOrEqual(2_000);
});

it.each([1, 3])(
  'nothing is ready without own records that neither the outbox nor the copy of %i partitions has',
  async (partitions) => {
    const { send, load, open, collect, outboxStart, untilCopied, pause } = await start(partitions);
    const report = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => report.mockRestore());
    const count = UNCOPIED_MAX + 2_200;
    pause(true);
    await send(count);
    await expect.poll(outboxStart).toBeGreaterThanOrEqual(1_000);

    await expect(open().ready).rejects.toThrow(LACKS);
    const rows = collect();
    await expect(rows.preload()).rejects.toThrow(LACKS);

    // With a snapshot, a view does not wait for the answer of `mirrored`.
    const position = {
      topicId: (await (await load()).cluster.topic(sales.name)).topicId,
      partitions: [],
    };
    const snapshots = {
      load: async () => ({ position, parts: [0] }),
      save: async () => {},
      close: async () => {},
    };
    const spy = vi.spyOn(Snapshots, 'of').mockReturnValue(snapshots as never);
    onTestFinished(() => spy.mockRestore());
    const waiting = open(() => new Promise(() => {}));
    const whenReady = waiting.ready.then(waiting.getSnapshot);
    await expect.poll(waiting.getSnapshot).toBeGreaterThanOrEqual(UNCOPIED_MAX);
    pause(false);
    await untilCopied();
    expect(await whenReady).toBe(count);
    await expect.poll(() => rows.status).toBe('ready');
  },
);

it('a collection stops waiting for own records when the server has lost their topic', async () => {
  const { admin, sender, send, collect, outboxStart, pause } = await start();
  pause(true);
  await send(UNCOPIED_MAX + 2_200);
  await expect.poll(outboxStart).toBeGreaterThanOrEqual(1_000);
  const rows = collect();
  await expect(rows.preload()).rejects.toThrow(LACKS);
  await admin.deleteTopic(sales.name);
  sender.reachable();
  await expect.poll(() => [rows.status, rows.size]).toEqual(['ready', 0]);
});

it('a view is not ready without own records whose offsets the journal has forgotten', async () => {
  const { send, open, sum, untilCopied, pause } = await start();
  await send(3_000);
  await untilCopied();
  const remember = Fates.prototype.setEarlier;
  const spy = vi.spyOn(Fates.prototype, 'setEarlier');
  onTestFinished(() => spy.mockRestore());
  const forgetBefore = (first: number) =>
    spy.mockImplementation(function (this: Fates, local, fate) {
      if (local >= first) remember.call(this, local, fate);
    });
  pause(true);
  await send(3_000);

  forgetBefore(3_000);
  expect((await sum()).total.getSnapshot()).toBe(6_000);
  forgetBefore(3_001);
  await expect(open().ready).rejects.toThrow(LACKS);
});

it('a view drops sent records when the server has lost their topic', async () => {
  const { admin, sender, send, sum, pause } = await start();
  pause(true);
  await send(5);
  const { total } = await sum();
  expect(total.getSnapshot()).toBe(5);
  await admin.deleteTopic(sales.name);
  sender.reachable();
  await expect.poll(total.getSnapshot).toBe(0);
  expect((await sum()).total.getSnapshot()).toBe(0);
});

it('a view keeps its sent records when it has to read the copy again', async () => {
  const { send, sum, untilCopied, pause } = await start();
  await send(20);
  await untilCopied();
  pause(true);
  await send(5);
  const { total, shown } = await sum();
  const spy = vi.spyOn(Absence.prototype, 'hidesDeletion').mockResolvedValueOnce(true);
  onTestFinished(() => spy.mockRestore());
  shown.length = 0;
  // A further view makes the shared reader poll.
  const other = await sum();
  expect(Math.min(...shown)).toBeLessThan(20);
  await expect.poll(() => [total.getSnapshot(), other.total.getSnapshot()]).toEqual([25, 25]);

  pause(false);
  await untilCopied();
  await send(1);
  await expect.poll(total.getSnapshot).toBe(26);
});

it('a view drops sent records when the copy gets another topic of the same name', async () => {
  const { admin, send, sum, untilCopied, pause } = await start();
  await send(20);
  await untilCopied();
  pause(true);
  await send(5);
  const { total } = await sum();
  await admin.deleteTopic(sales.name);
  await admin.createTopic({ name: sales.name, partitions: 1 });
  pause(false);
  await expect.poll(total.getSnapshot).toBe(0);
});

it('a view is ready without the sent records that the server has deleted before the copy could get them', async () => {
  const { admin, send, load, pause } = await start();
  pause(true);
  await send(5);
  await admin.deleteRecords([{ topic: sales.name, partition: 0, offset: 5 }]);
  let settle!: (exists: boolean) => void;
  const settled = new Promise<boolean>((resolve) => (settle = resolve));
  const bus = { ...(await load()), mirrored: () => settled };
  const total = view({ bus, topic: sales, initial: 0, reduce: (n, it) => n + it.value });
  onTestFinished(() => total.close());
  await expect.poll(total.getSnapshot).toBe(5);
  pause(false);
  const copyStart = async () => (await listOffsets(bus.cluster, sales.name, [0], EARLIEST)).get(0);
  await expect.poll(copyStart).toBe(5);
  settle(true);
  await total.ready;
  expect(total.getSnapshot()).toBe(0);
});

/** Keeps the answers to produce requests from their sender, until the result is called. */
function holdAnswers(server: Cluster): () => void {
  const ask = server.ask.bind(server);
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  server.ask = async (node, api, body, options) => {
    const answer = await ask(node, api, body, options);
    if (api.request.info.name === 'ProduceRequest') await released;
    return answer;
  };
  return release;
}

it('a view has a record once that the copy has got, while the answer to the sender is held up', async () => {
  const { setup, first, server, sum, untilCopied } = await start();
  const before = await sum();
  const release = holdAnswers(server);
  await first.append(sales.name, { value: text('1') });
  await expect.poll(before.total.getSnapshot).toBe(1);
  await untilCopied();
  await using other = new Producer(setup.serverCluster());
  await other.send(sales.name, { value: text('100') });
  await expect.poll(before.total.getSnapshot).toBeGreaterThan(100);
  const after = await sum();
  await expect.poll(after.total.getSnapshot).toBeGreaterThan(100);
  expect(first.getSnapshot().pending).toBe(1);
  expect([before.total.getSnapshot(), after.total.getSnapshot()]).toEqual([101, 101]);

  release();
  await first.flush();
  await first.append(sales.name, { value: text('1000') });
  for (const { total } of [before, after]) await expect.poll(total.getSnapshot).toBe(1_101);
});

it('a view stores no snapshot that has a record which is still pending', async () => {
  const { setup, first, server, sum } = await start();
  const save = vi.fn<() => Promise<void>>(async () => {});
  const snapshots = { load: async () => undefined, save, close: async () => {} };
  const spy = vi.spyOn(Snapshots, 'of').mockReturnValue(snapshots as never);
  onTestFinished(() => spy.mockRestore());
  const { total } = await sum();
  const release = holdAnswers(server);
  await first.append(sales.name, { value: text('1') });
  await expect
    .poll(async () => (await listOffsets(server, sales.name, [0], LATEST)).get(0))
    .toBe(1);
  await using other = new Producer(setup.serverCluster());
  await Promise.all(
    Array.from({ length: 1_000 }, () => other.send(sales.name, { value: text('1') })),
  );
  await expect.poll(total.getSnapshot).toBe(1_001);
  expect(save).not.toHaveBeenCalled();

  release();
  await first.flush();
  await other.send(sales.name, { value: text('1') });
  await expect.poll(() => save.mock.calls.length).toBe(1);
});
