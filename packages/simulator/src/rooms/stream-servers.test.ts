/** Tests streams on several servers at once, across crashes, and when records go away. */
import { seeds } from '@odradek/ports/testing';
import { partitionOfRoom } from '@odradek/rooms/records';
import { describe, expect, it } from 'vitest';
import { events, outcomeOf, startStreamWorld } from '../testing/stream-world.ts';
import { numbers } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';

const ROOM = 'job/1';
const MINUTE_MS = 60_000;
const bothServers = <T>(work: (server: number) => Promise<T>): Promise<T[]> =>
  Promise.all([0, 1].map(work));

describe.each(seeds(1))('two servers that race (seed %i)', (seed) => {
  it('create a stream once, and accept each request of a producer and each Stream-Seq once', async () => {
    const { stream, run } = await startStreamWorld({ seed, servers: 2 });
    const created = await run(bothServers((server) => stream(ROOM, { server }).create(['start'])));
    expect(created.filter(({ isNew }) => isNew)).toHaveLength(1);
    for (const sequence of numbers(10)) {
      const producer = { id: 'p', epoch: 0, sequence };
      const twice = (server: number) =>
        Promise.all(
          numbers(2).map(() =>
            stream(ROOM, { server }).append([sequence, -sequence - 1], { producer }),
          ),
        );
      const answers = (await run(bothServers(twice))).flat();
      expect(answers.filter(({ isDuplicate }) => !isDuplicate)).toHaveLength(1);
      const withSeq = (server: number) =>
        outcomeOf(stream(ROOM, { server }).append(['seq'], { seq: String(sequence) }));
      expect((await run(bothServers(withSeq))).toSorted()).toEqual(['Conflict', 'ok']);
    }
    const all = ['start', ...numbers(10).flatMap((number) => [number, -number - 1, 'seq'])];
    expect(await run(bothServers((server) => stream(ROOM, { server }).readAll()))).toEqual([
      all,
      all,
    ]);
  });

  it('answer each append with the offset behind its own messages', async () => {
    const { stream, run } = await startStreamWorld({ seed, servers: 2 });
    await run(stream(ROOM).create());
    const appended = await run(
      Promise.all(
        numbers(20).map((number) =>
          stream(ROOM, { server: number % 2 }).append([`${number}a`, `${number}b`]),
        ),
      ),
    );
    const all = await run(stream(ROOM).readAll());
    expect(all).toHaveLength(40);
    for (const [number, { tail }] of appended.entries()) {
      const at = all.indexOf(`${number}a`);
      expect([all[at + 1], ...(await run(stream(ROOM).readAll(tail)))]).toEqual([
        `${number}b`,
        ...all.slice(at + 2),
      ]);
    }
  });

  it('put no write of a page or a request behind the end of a stream', async () => {
    const { world, stream, run } = await startStreamWorld({ seed, servers: 2 });
    const pages = [
      await WirePage.open(world, 'bob'),
      await WirePage.open(world, 'carl', { server: 1 }),
    ];
    for (const delayMs of [0, 1, 3]) {
      const room = `job/${delayMs}`;
      await run(stream(room).create());
      const sequences = pages.map((page, number) => page.write(room, 'events', `page ${number}`));
      await world.wait(delayMs);
      const other = outcomeOf(stream(room, { server: 1 }).append(['request']));
      await run(stream(room).append(['last'], { closes: true }));
      const accepted = (await run(other)) === 'ok' ? ['request'] : [];
      for (const [number, page] of pages.entries()) {
        if ((await page.answer(sequences[number]!)).type === 'written')
          accepted.push(`page ${number}`);
        expect(await page.answer(page.write(room, 'events', 'late'))).toMatchObject({
          reason: 'the stream of this room is closed',
        });
      }
      const values = (await run(world.servers[1]!.server!.room(room).read(events))).map(
        ({ value }) => value,
      );
      expect(await run(stream(room, { server: 1 }).readAll())).toEqual(values);
      expect([...values.slice(0, -1).toSorted(), values.at(-1)]).toEqual([
        ...accepted.toSorted(),
        'last',
      ]);
    }
  });

  it('never delete the source of a fork that is being created', async () => {
    const { world, stream, run, outcome } = await startStreamWorld({ seed, servers: 2 });
    for (const delayMs of [0, 2, 4, 8, 16, 200]) {
      const [source, fork] = [`job/source${delayMs}`, `job/fork${delayMs}`];
      await run(stream(source).create([1]));
      const forked = outcomeOf(stream(fork, { server: 1 }).fork(source));
      await world.wait(delayMs);
      await run(stream(source).delete());
      if ((await run(forked)) === 'ok') {
        expect(await run(stream(fork).readAll())).toEqual([1]);
        expect(await outcome(stream(source).read())).toBe('Gone');
        await run(stream(fork).delete());
      }
      expect(await outcome(stream(source).read())).toBe('Missing');
    }
  });

  it('append each request of a producer once, while its server is killed again and again', async () => {
    const { world, stream, run } = await startStreamWorld({ seed, servers: 2 });
    await run(stream(ROOM).create());
    for (const sequence of numbers(8)) {
      const send = (server: number) =>
        stream(ROOM, { server }).append([sequence, sequence], {
          producer: { id: 'p', epoch: 0, sequence },
        });
      const node = world.servers[sequence % 2]!;
      void outcomeOf(send(sequence % 2));
      await world.wait(sequence);
      node.kill();
      node.start();
      await run(send(1 - (sequence % 2)));
      await world.until(() => node.isReady);
    }
    expect(await run(stream(ROOM).readAll())).toEqual(
      numbers(8).flatMap((number) => [number, number]),
    );
  });
});

it('knows producers, Stream-Seq and the end of a stream after its index is lost', async () => {
  const { world, stream, run, outcome } = await startStreamWorld();
  const [node] = world.servers;
  const restart = async (): Promise<void> => {
    node!.kill();
    node!.store.lose();
    node!.start();
    await world.until(() => node!.isReady);
  };
  const job = stream(ROOM);
  const producer = { id: 'p', epoch: 2, sequence: 0 };
  await run(job.create([], { ttlSeconds: 1000 }));
  await run(job.append([1], { producer, seq: 'b' }));
  const { tail } = await run(job.append([2]));
  await restart();
  expect(await run(job.append([1], { producer }))).toMatchObject({ isDuplicate: true });
  expect(await outcome(job.append([0], { producer: { ...producer, epoch: 1 } }))).toBe(
    'StaleEpoch',
  );
  expect(await outcome(job.append([0], { seq: 'a' }))).toBe('Conflict');
  await run(job.append([], { closes: true }));
  await run(node!.server!.room(ROOM).publish(events, { value: 'behind the end' }));
  await restart();
  expect(await run(job.read())).toMatchObject({
    values: [1, 2],
    next: tail,
    info: { isClosed: true, ttlSeconds: 1000 },
  });
});

it('says that the outcome is unknown while the cluster is away, and appends the repeated request once', async () => {
  const { world, stream, run, outcome } = await startStreamWorld();
  const chat = stream('chat/1');
  const send = () => chat.append([2], { producer: { id: 'p', epoch: 0, sequence: 0 } });
  await run(chat.append([1]));
  const mend = world.network.cut([['b1', 's1']]);
  expect(await outcome(send())).toBe('Unavailable');
  mend();
  await world.wait(20_000);
  await run(send());
  expect(await run(chat.readAll())).toEqual([1, 2]);
});

describe('an offset', () => {
  it('reads on in chunks', async () => {
    const { stream, run } = await startStreamWorld({
      limits: { user: { recordsPerSecond: 10_000 } },
    });
    const values = [
      ...numbers(2100),
      ...numbers(7).map((number) => String(number).repeat(100_000)),
    ];
    await run(stream('chat/1').append(values));
    expect(await run(stream('chat/1').read())).toMatchObject({ isUpToDate: false });
    expect(await run(stream('chat/1').readAll())).toEqual(values);
  });

  it('is gone when the stream was deleted and created again', async () => {
    const { world, stream, run, outcome } = await startStreamWorld({ servers: 2 });
    const empty = await run(stream(ROOM).create());
    const { tail } = await run(stream(ROOM).append([1]));
    const waiting = outcomeOf(stream(ROOM, { server: 1 }).read(tail, 20_000));
    await world.wait(100);
    await run(stream(ROOM).delete());
    expect(await run(waiting)).toBe('Missing');
    expect((await run(stream(ROOM).create([2, 3]))).tail > tail).toBe(true);
    for (const offset of [empty.tail, tail])
      expect(await outcome(stream(ROOM, { server: 1 }).read(offset))).toBe('Gone');
  });

  it('is gone when the log has another record there, or none yet', async () => {
    const { world, bus, stream, run, outcome } = await startStreamWorld();
    const chat = stream('chat/1');
    const tails = [(await run(chat.append([1]))).tail, (await run(chat.append([2, 3, 4]))).tail];
    await run(bus.admin.deleteTopic(events.name));
    await run(bus.admin.createTopic({ name: events.name, partitions: 2 }));
    await world.wait(15_000);
    await run(chat.append([5, 6]));
    for (const offset of tails) expect(await outcome(chat.read(offset))).toBe('Gone');
    expect(await run(chat.readAll())).toEqual([5, 6]);
  });

  it('is gone when retention has removed records behind it, but the stream keeps its settings', async () => {
    const { world, bus, stream, run, outcome } = await startStreamWorld();
    const job = stream(ROOM);
    const first = await run(job.create([1], { contentType: 'application/json; v=2' }));
    await run(job.append([2]));
    const third = await run(job.append([3]));
    await run(job.append([4]));
    const removeBelow = (offset: number) =>
      run(
        bus.admin.deleteRecords([
          { topic: events.name, partition: partitionOfRoom(ROOM, 2), offset },
        ]),
      );
    await removeBelow(2);
    await world.wait(15_000);
    expect(await outcome(job.read(first.tail))).toBe('Gone');
    expect(await run(job.readAll(third.tail))).toEqual([4]);
    expect(await run(job.read())).toMatchObject({
      values: [3, 4],
      info: { contentType: 'application/json; v=2' },
    });
    await removeBelow(4);
    await world.wait(15_000);
    expect(await outcome(job.describe())).toBe('Missing');
  });
});

it('a fork does not outlive the deletion of the room of its source', async () => {
  const { world, stream, run, outcome } = await startStreamWorld();
  await run(stream(ROOM).create([1]));
  const { tail } = await run(stream('job/fork').fork(ROOM));
  await run(stream('job/fork').append([2]));
  expect(await run(stream('job/fork').readAll())).toEqual([1, 2]);
  await run(world.servers[0]!.server!.room(ROOM).delete());
  expect(await outcome(stream('job/fork').read())).toBe('Gone');
  expect(await run(stream('job/fork').readAll(tail))).toEqual([2]);
});

describe('a stream that expires', () => {
  it('lives while it is read on any server, also by one who waits', async () => {
    const { world, stream, run, outcome } = await startStreamWorld({ servers: 2 });
    await run(stream(ROOM).create([1], { ttlSeconds: 5 }));
    await world.wait(4000);
    expect(await run(stream(ROOM, { server: 1 }).read('now', 20_000))).toMatchObject({
      values: [],
    });
    await world.wait(4900);
    expect(await outcome(stream(ROOM).describe())).toBe('ok');
    await world.wait(700);
    expect(await outcome(stream(ROOM).append([2]))).toBe('Missing');
  });

  it('is deleted although nobody asks and the server restarts', async () => {
    const { world, bus, stream, run } = await startStreamWorld();
    const [node] = world.servers;
    await run(stream('job/short').create([1], { ttlSeconds: 1 }));
    await run(stream('job/source').create([1], { ttlSeconds: 1 }));
    await run(stream('job/fork').fork('job/source', { ttlSeconds: 150 }));
    await run(stream('job/kept').create([1]));
    node!.kill();
    node!.start();
    const rooms = async () =>
      (await run(node!.server!.listRooms(events.name))).rooms.map(({ room }) => room).toSorted();
    await world.wait(1.5 * MINUTE_MS);
    expect(await rooms()).toEqual(['job/kept', 'job/source']);
    await world.wait(3 * MINUTE_MS);
    expect(await rooms()).toEqual(['job/kept']);
    const erasure = bus.admin.describeConfig({ topic: events.name }, ['odradek.erase.request']);
    expect(Number((await run(erasure))[0]!.value)).toBeGreaterThan(0);
  });

  it('is deleted while the store of another partition is being built, whose streams follow later', async () => {
    const { world, stream, run } = await startStreamWorld();
    const node = world.servers[0]!;
    const inPartition = (partition: number): string =>
      numbers(20)
        .map((number) => `job/${number}`)
        .find((room) => partitionOfRoom(room, 2) === partition)!;
    // The first stream is in the queue that is swept first.
    await run(stream(inPartition(0)).create([1], { ttlSeconds: 1 }));
    await run(stream(inPartition(1)).create([1], { ttlSeconds: 300 }));
    let release!: () => void;
    const gate = new Promise<void>((resolve) => (release = resolve));
    node.kill();
    node.store.lose();
    node.store.beforeOpen = (name) => (name === 'events-0' ? gate : undefined);
    node.start();
    await world.wait(8 * MINUTE_MS);
    expect(await run(node.server!.room(inPartition(1)).read(events))).toEqual([]);
    release();
    await world.wait(2 * MINUTE_MS);
    expect((await run(node.server!.listRooms(events.name))).rooms).toEqual([]);
  });
});
