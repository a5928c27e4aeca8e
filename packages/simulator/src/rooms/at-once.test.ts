/** Tests what a page shows and tells before its storage or the server has answered. */
import { topic } from '@odradek/client';
import { mutation, pendingWrites, type Mutation } from '@odradek/rooms';
import { refuse } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { boardApp, cards, notes, startBoard, type Card } from '../testing/test-board.ts';

const name = 'team/1';

const take = mutation('take', {
  topic: cards,
  async run(tx) {
    const { n } = (await tx.get('a'))!;
    if (n === 0) return refuse('out of stock');
    await tx.update('a', { n: n - 1 });
    return n - 1;
  },
});

async function start(mutations: Mutation[] = [take]) {
  const world = await startBoard(boardApp(mutations));
  const server = world.servers[0]!.server!.room(name);
  await world.result(server.publish(cards, { key: 'a', value: { n: 1 } }));
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  await page.lead();
  const room = front.room(name);
  const [rows, timeline] = [watched(room.rows(cards)), watched(room.timeline(notes))];
  await world.until(() => rows().isReady && timeline().isReady);
  const texts = (): unknown[] => timeline().messages.map(({ value }) => value);
  return { world, server, page, front, room, rows, timeline, texts };
}

describe('a write', () => {
  it('is shown and told within its call, and keeps its id', async () => {
    const { world, front, room, rows, timeline, texts } = await start();
    void room.update(cards, 'a', { n: 2 });
    expect(rows.all.at(-1)!.rows.get('a')).toMatchObject({ value: { n: 2 }, isPending: true });
    const publishing = room.publish(notes, { value: 'one' });
    const [message] = timeline.all.at(-1)!.messages;
    expect((await world.result(publishing)).id).toBe(message!.id);
    void room.edit(notes, message!, 'two');
    expect(texts()).toEqual(['two']);
    await world.result(front.flush());
    await world.until(() => !timeline().messages[0]!.isPending);
    expect(timeline().messages).toMatchObject([{ id: message!.id, value: 'two' }]);
  });

  it('passes a schema within its call, unless that is asynchronous', async () => {
    const { world, room } = await start();
    const checked = (validate: (value: unknown) => unknown) =>
      topic(notes.name, {
        value: { '~standard': { version: 1, vendor: 'test', validate } } as never,
      });
    const trimmed = checked((value) => ({ value: String(value).trim() }));
    const slow = checked(async (value) => ({ value }));
    const timeline = watched(room.timeline(trimmed));
    const texts = (): unknown[] => timeline().messages.map(({ value }) => value);
    const first = room.publish(slow, { value: 'one' as never });
    void room.publish(trimmed, { value: ' two ' as never });
    expect(texts()).toEqual(['two']);
    await world.result(first);
    expect(texts()).toEqual(['one', 'two']);
  });

  it('that breaks the schema changes nothing, and hides no other write', async () => {
    const { world, page, room } = await start();
    const validate = (value: unknown) =>
      (value as Card).n > 9 ? { issues: [{ message: 'too many' }] } : { value: value as Card };
    const small = topic(cards.name, {
      keep: 'latest',
      value: { '~standard': { version: 1, vendor: 'test', validate } },
    });
    const rows = watched(room.rows(small));
    await world.until(() => rows().isReady);
    for (const fields of [{ n: 9 }, { n: 10 }, { note: 'kept' }])
      void room.update(cards, 'a', fields);
    expect(rows().rows.get('a')!.value).toEqual({ n: 9, note: 'kept' });
    expect(page.errors).toMatchObject([{ name: 'SchemaMismatch' }]);
  });

  it('is taken back before its call rejects, if it cannot be stored', async () => {
    const { world, page, room, rows } = await start();
    page.storageError = new Error('broken');
    const failing = room.update(cards, 'a', { n: 2 }).catch(() => rows().rows.get('a'));
    expect(rows().rows.get('a')!.value.n).toBe(2);
    expect(await world.result(failing)).toMatchObject({ value: { n: 1 }, isPending: false });
  });

  it('shows once, and is edited under its final id, if another tab takes its number', async () => {
    const { world, server, page, front, room, timeline, texts } = await start();
    void page.front().room(name).publish(notes, { value: 'other' });
    void room.publish(notes, { value: 'one' });
    void room.publish(notes, { value: 'two' });
    const [one, two] = timeline().messages;
    await world.result(room.edit(notes, one!, 'one!'));
    await world.result(room.edit(notes, two!, 'two!'));
    await world.result(front.flush());
    expect(texts()).toEqual(['other', 'one!', 'two!']);
    expect((await world.result(server.read(notes))).map(({ value }) => value)).toEqual(texts());
    const shown = timeline.all.map(({ messages }) => messages.map(({ value }) => value).join());
    for (const text of shown.slice(shown.indexOf('one,two')))
      expect(text).toMatch(/^(other,)?one!?,two!?$/);
  });

  it('does not wait for a prediction, and never goes back', async () => {
    let proceed: (() => void) | undefined;
    const slow = mutation('slow', {
      topic: cards,
      async run(tx) {
        if (!proceed) await new Promise<void>((resolve) => (proceed = resolve));
        await tx.set('a', { n: 5, by: 'slow' });
      },
    });
    const { world, page, room, rows } = await start([slow]);
    page.setOffline(true);
    void room.mutate(slow);
    await world.until(() => proceed !== undefined);
    const updating = room.update(cards, 'a', { n: 2 });
    expect(rows.all.splice(0).at(-1)!.rows.get('a')!.value).toEqual({ n: 2 });
    proceed!();
    await world.result(updating);
    expect(new Set(rows.all.map((it) => JSON.stringify(it.rows.get('a')!.value)))).toEqual(
      new Set(['{"n":2,"by":"slow"}']),
    );
  });

  it('is told within its call for each key that is typed during a prediction', async () => {
    let isRunning = false;
    const endless = mutation('endless', {
      topic: cards,
      run: () => new Promise<void>(() => (isRunning = true)),
    });
    const { world, page, room, rows } = await start([endless]);
    page.setOffline(true);
    void room.mutate(endless);
    await world.until(() => isRunning);
    for (const n of numbers(20, 2)) {
      void room.update(cards, 'a', { n });
      expect(rows.all.at(-1)!.rows.get('a')!.value.n).toBe(n);
      await world.wait(50);
    }
  });

  it('shows in no store of a room that a listener leaves', async () => {
    const { room } = await start();
    const second = watched(room.timeline(notes, { last: 5 }));
    room.timeline(notes).subscribe(() => room.leave());
    void room.publish(notes, { value: 'one' });
    expect(second().messages).toEqual([]);
  });

  it('reaches no listener within itself, and a loop tells listeners a few times', async () => {
    const { world, room, rows } = await start();
    const heard: string[] = [];
    room.rows(cards).onChange((keys) => heard.push(keys.join()));
    const end = room.rows(cards).subscribe(() => {
      heard.push('begin');
      if (!rows().rows.has('b')) void room.publish(cards, { key: 'b', value: { n: 1 } });
      heard.push('end');
    });
    const updating = room.update(cards, 'a', { n: 2 });
    expect(heard).toEqual(['begin', 'end']);
    await world.result(updating);
    expect(heard).toContain('a,b');
    end();
    rows.all.length = 0;
    await Promise.all(numbers(100).map((n) => room.update(cards, 'a', { n: n + 10 })));
    expect(rows.all).toHaveLength(17);
    expect(rows.all.at(-1)).toBe(rows());
  });
});

it.each([3, 600])(
  'a snapshot of %i rows is a map in their order, and never changes',
  async (size) => {
    const { page, room, rows } = await start();
    page.setOffline(true);
    const keys = numbers(size - 1).map((n) => `${size - n}`);
    for (const key of keys) void room.publish(cards, { key, value: { n: 0 } });
    void room.update(cards, 'a', { n: 2 });
    const before = rows().rows;
    void room.publish(cards, { key: 'a', value: null });
    expect([before.size, before.has('a'), before.get('a')!.value.n]).toEqual([size, true, 2]);
    expect([rows().rows.size, rows().rows.has('a')]).toEqual([size - 1, false]);
    expect([...before.keys()]).toEqual(['a', ...keys]);
    const visited: unknown[] = [];
    before.forEach((row, key) => visited.push([key, row]));
    expect(visited).toEqual([...new Map(before)]);
    expect(before).toBeInstanceOf(Map);
  },
);

describe('the prediction of a call', () => {
  it('reaches the caller offline, and then gives way to the verdict', async () => {
    const { world, server, page, front, room } = await start();
    page.setOffline(true);
    const calls = await world.result(Promise.all([room.mutate(take), room.mutate(take)]));
    const predicted = () => world.result(Promise.all(calls.map((call) => call.predicted())));
    expect(await predicted()).toEqual([
      { state: 'accepted', value: 0 },
      { state: 'refused', errorName: 'NotAllowed', reason: 'out of stock' },
    ]);
    await world.result(server.publish(cards, { key: 'a', value: { n: 10 } }));
    page.setOffline(false);
    await world.result(front.flush());
    expect(await predicted()).toMatchObject([{ value: 9 }, { value: 8 }]);
  });

  it('is a refusal if the mutation has called refuse() without return', async () => {
    const careless = mutation('careless', {
      topic: cards,
      async run(tx) {
        if (await tx.get('a')) refuse('it exists');
        await tx.set('a', { n: 7 });
      },
    });
    const { world, page, room, rows } = await start([careless]);
    page.setOffline(true);
    const call = await world.result(room.mutate(careless));
    const prediction = await world.result(call.predicted());
    expect(prediction).toEqual({ state: 'refused', errorName: 'NotAllowed', reason: 'it exists' });
    expect(rows().rows.get('a')).toMatchObject({ value: { n: 1 } });
  });

  it('is unknown if a short first load was cut, whose progress then shows', async () => {
    const { world, page, front } = await start();
    const [room, server] = [front.room('team/2'), world.servers[0]!.server!.room('team/2')];
    const value = { n: 1, text: 'x'.repeat(30_000) };
    for (const key of numbers(20))
      await world.result(server.publish(cards, { key: `${key}`, value }));
    const [rows, before] = [watched(room.rows(cards)), page.receivedRecords];
    await world.until(() => page.receivedRecords > before);
    page.setOffline(true);
    const call = await world.result(room.mutate(take));
    expect(await world.result(call.predicted())).toMatchObject({ state: 'unknown' });
    expect(rows()).toMatchObject({ isReady: false, progress: { loaded: expect.any(Number) } });
  });

  it('does not use an old copy while the server can be asked', async () => {
    const { world, server, room } = await start();
    room.leave();
    await world.result(server.publish(cards, { key: 'a', value: { n: 10 } }));
    const predicted = room.mutate(take).then((call) => call.predicted());
    expect(await world.result(predicted)).toEqual({ state: 'accepted', value: 9 });
  });

  it('uses a stored copy that nothing shows, and is unknown without one', async () => {
    const { world, page, front, room } = await start();
    await world.wait(1000);
    room.leave();
    page.setOffline(true);
    await world.wait(1000);
    const predicted = (where: string) =>
      world.result(
        front
          .room(where)
          .mutate(take)
          .then((call) => call.predicted()),
      );
    expect(await predicted(name)).toEqual({ state: 'accepted', value: 0 });
    expect(await predicted('team/2')).toEqual({
      state: 'unknown',
      reason: 'this device has not loaded the rows yet',
    });
  });
});

describe('the store of pending writes', () => {
  it('says in each tab why a write waits, and can cancel it', async () => {
    const { world, page, front, room } = await start();
    const [own, all] = [watched(pendingWrites(room)), watched(pendingWrites(page.front()))];
    page.setOffline(true);
    await world.until(() => front.getSnapshot().connection === 'offline');
    void room.publish(notes, { value: 'one' });
    void front.room('team/2').mutate(take);
    await world.until(() => all().length === 2);
    expect(own()).toMatchObject([{ value: 'one', waitsFor: 'connection' }]);
    expect(await world.result(all()[1]!.cancel())).toBe(true);
    page.setOffline(false);
    await world.until(() => all().length + own().length === 0);
    const reasons = own.all.flatMap(([write]) => write?.waitsFor ?? []);
    expect([...new Set(reasons)]).toEqual(['storage', 'connection', 'answer']);
  });

  it('names the write that the server holds back, and is empty when the client has closed', async () => {
    const { world, front, room } = await start();
    const writes = watched(pendingWrites(front));
    void room.publish(topic(notes.name, { version: 2, migrate: { 2: {} } }), { value: 'new' });
    void room.publish(notes, { value: 'behind' });
    await world.until(() => writes()[0]?.waitsFor === 'server');
    expect(writes()[0]!.reason).toContain('ServerOutdated');
    expect(writes()[1]!.waitsFor).toBe('earlier write');
    await front.close();
    expect(writes()).toEqual([]);
  });
});

it('a backlog passes the rate in groups, no later than one by one, and says that it waits', async () => {
  const world = await startBoard(
    boardApp([take], { limits: { connection: { recordsPerSecond: 20 } } }),
  );
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  await page.lead();
  const writes = watched(pendingWrites(front));
  for (const value of numbers(300)) void front.room(name).publish(notes, { value });
  await world.until(() => writes()[0]?.waitsFor === 'server');
  await world.result(front.flush());
  const stored = await world.result(
    world.servers[0]!.server!.room(name).read(notes, { last: 300 }),
  );
  const pausesMs = stored.slice(1).map((it, at) => it.timestampMs - stored[at]!.timestampMs);
  expect(pausesMs.slice(200).filter((ms) => ms > 20).length).toBeLessThan(15);
  expect(pausesMs.reduce((sum, ms) => sum + ms)).toBeCloseTo(5000, -3);
});
