/** Tests that the rules, rechecks and limits of an app hold for its streams. */
import { topic } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it } from 'vitest';
import { events, outcomeOf, startStreamWorld } from '../testing/stream-world.ts';
import { numbers } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';

const topicOfBytes = topic(events.name, { value: 'bytes' });

describe('a room', () => {
  it('is a stream only if its pattern says so, and exists at once unless streams are created', async () => {
    const { world, stream, run, outcome } = await startStreamWorld();
    expect(await outcome(stream('pages/1').read())).toBe('NotAllowed');
    expect(await outcome(stream('pages/1').append([1]))).toBe('NotAllowed');
    expect(await outcome(stream('unknown').read())).toBe('NotAllowed');
    expect(await run(stream('chat/1').readAll())).toEqual([]);
    expect(await outcome(stream('job/1').read())).toBe('Missing');
    expect(await outcome(stream('job/1').append([1]))).toBe('Missing');
    await run(world.servers[0]!.server!.room('job/1').publish(events, { value: 'first' }));
    await run(stream('job/1').append(['second']));
    expect(await run(stream('job/1').readAll())).toEqual(['first', 'second']);
  });

  it('gives pages the messages of a request as ordinary records, and readers those of pages', async () => {
    const { world, stream, run } = await startStreamWorld({ servers: 2 });
    const page = await WirePage.open(world, 'bob', { server: 1 });
    const id = await page.follow('job/1', 'events');
    await run(stream('job/1').create([1]));
    const producer = { id: 'p', epoch: 0, sequence: 0 };
    const { tail } = await run(stream('job/1').append([2, 3], { producer, seq: 'a' }));
    const waiting = stream('job/1').read(tail, 20_000);
    await page.answer(page.write('job/1', 'events', 4));
    expect((await run(waiting)).values).toEqual([4]);
    expect(page.records(id).map(({ author, value }) => `${author} ${value}`)).toEqual([
      'ann 1',
      'ann 2',
      'ann 3',
      'bob 4',
    ]);
  });

  it("leaves out a program's record that is no JSON", async () => {
    const { bus, stream, run } = await startStreamWorld();
    for (const text of ['1', '2,3', '\ufeff4', '5'])
      await run(bus.send(topicOfBytes, { key: 'chat/1', value: utf8Encode(text) }));
    expect(await run(stream('chat/1').readAll())).toEqual([1, 5]);
  });
});

describe('the rules', () => {
  it('refuse all messages of a request if they refuse one', async () => {
    const { stream, run, outcome } = await startStreamWorld({ limits: { recordBytes: 100 } });
    const chat = stream('chat/1');
    expect(await outcome(chat.append(['kind', 'rude']))).toBe('NotAllowed');
    expect(await outcome(chat.append(['kind', 'x'.repeat(100)]))).toBe('TooLarge');
    expect(await outcome(chat.append(['kind', null]))).toBe('Invalid');
    expect(await outcome(chat.create(['rude']))).toBe('NotAllowed');
    expect(await run(chat.readAll())).toEqual([]);
  });

  it('let a writer neither create, close, delete nor fork', async () => {
    const { stream, run, outcome } = await startStreamWorld();
    await run(stream('job/1').create([1]));
    await run(stream('secret/1').append([1]));
    const bob = { user: 'bob' };
    const attempts = [
      stream('job/2', bob).create(),
      stream('job/1', bob).append([2], { closes: true }),
      stream('job/1', bob).delete(),
      stream('open/1', bob).fork('job/1'),
      stream('open/1', bob).fork('secret/1'),
      stream('open/1', bob).create([], { closes: true }),
      stream('chat/1').create([], { ttlSeconds: 1 }),
      stream('chat/1').append([], { closes: true }),
      stream('chat/1').delete(),
    ].map(outcomeOf);
    expect(await run(Promise.all(attempts))).toEqual(attempts.map(() => 'NotAllowed'));
    expect(await outcome(stream('job/3').create([], { contentType: 'text/plain' }))).toBe(
      'Conflict',
    );
    await run(stream('job/1', bob).append([3]));
    expect(await run(stream('job/1').readAll())).toEqual([1, 3]);
  });

  it("keep a user from fencing another's producer", async () => {
    const { stream, run } = await startStreamWorld();
    await run(
      stream('chat/1', { user: 'bob' }).append(['bob'], {
        producer: { id: 'p', epoch: 9, sequence: 0 },
      }),
    );
    await run(stream('chat/1').append(['ann'], { producer: { id: 'p', epoch: 0, sequence: 0 } }));
    expect(await run(stream('chat/1').readAll())).toEqual(['bob', 'ann']);
  });
});

describe('a reader who waits', () => {
  it.each(['runs', 'is frozen'])('gets nothing after a recheck, if its server %s', async (how) => {
    const { world, banned, stream, run } = await startStreamWorld({ servers: 2 });
    const [near, far] = world.servers;
    const ann = outcomeOf(stream('chat/1', { server: 1 }).read('now', 20_000));
    const bob = stream('chat/1', { user: 'bob', server: 1 }).read('now', 20_000);
    await world.wait(1000);
    if (how === 'is frozen') world.scheduler.pause(far!.process!);
    banned.add('ann');
    await run(near!.server!.recheck({ user: 'ann' }));
    await run(near!.server!.room('chat/1').publish(events, { value: 'after' }));
    world.scheduler.resume(far!.process!);
    expect((await run(bob)).values).toEqual(['after']);
    expect(await run(ann)).toBe('NotAllowed');
  });

  it('gets nothing after the end of its token, or after a right has ended unannounced', async () => {
    const { world, banned, stream, run } = await startStreamWorld({
      limits: { recheckIntervalMs: 5000 },
    });
    await run(stream('chat/1').append(['early']));
    const [first] = await run(world.servers[0]!.server!.room('chat/1').read(events));
    const expiresAtMs = first!.timestampMs + 2000;
    const ann = outcomeOf(stream('chat/1', { expiresAtMs }).read('now', 20_000));
    const bob = outcomeOf(stream('chat/2', { user: 'bob' }).read('now', 20_000));
    await world.wait(3000);
    await run(stream('chat/1').append(['late']));
    banned.add('bob');
    await world.wait(3000);
    await run(stream('chat/2').append(['late']));
    expect(await run(Promise.all([ann, bob]))).toEqual(['Unauthenticated', 'NotAllowed']);
  });
});

it('refuses a write whose body arrives after a recheck', async () => {
  const { world, banned, stream, outcome } = await startStreamWorld();
  const slow = stream('chat/1').visit('write', async (visit) => {
    banned.add('ann');
    await world.servers[0]!.server!.recheck({ room: 'chat/1' });
    return visit.append({
      contentType: 'application/json',
      messages: [utf8Encode('1')],
      closes: false,
    });
  });
  expect(await outcome(slow)).toBe('NotAllowed');
});

it('limits the records and the waiting reads of each user', async () => {
  const limits = { user: { recordsPerSecond: 1, connections: 2 } };
  const { world, stream, run, outcome } = await startStreamWorld({ limits });
  await run(stream('chat/1').append([...numbers(9), 'x'.repeat(90_000)]));
  await expect(run(stream('chat/2').append([1]))).rejects.toMatchObject({
    problem: 'RateLimited',
    facts: { retryAfterMs: expect.closeTo(6000, -3) },
  });
  expect(await outcome(stream('chat/2', { user: 'bob' }).append([1]))).toBe('ok');
  await world.wait(6000);
  expect(await outcome(stream('chat/2').append([1]))).toBe('ok');
  const waits = () =>
    Promise.all(numbers(3).map(() => outcomeOf(stream('chat/1').read('now', 100))));
  expect(await run(waits())).toEqual(['ok', 'ok', 'RateLimited']);
  expect(await run(waits())).toEqual(['ok', 'ok', 'RateLimited']);
});
