/** Tests `get`, `update`, `mutate` and idempotency keys of the app's server code, on two servers in virtual time. */
import type { ServerRoom } from '@odradek/rooms';
import { describe, expect, it } from 'vitest';
import { numbers } from '../testing/test-app.ts';
import { add, cards, notes, startBoard, swap } from '../testing/test-board.ts';

async function start() {
  const world = await startBoard(undefined, { servers: 2 });
  const on = (at: number): ServerRoom => world.servers[at % 2]!.server!.room('team/1');
  const valueOf = async (key: string) => (await world.result(on(1).get(cards, key)))?.value;
  return { world, on, valueOf };
}

describe('server code', () => {
  it('changes single fields, and keeps what another server changes meanwhile', async () => {
    const { world, on, valueOf } = await start();
    expect(await valueOf('a')).toBeUndefined();
    await world.result(on(0).publish(cards, { key: 'a', value: { n: 0, gone: 1 } }));
    const updates = numbers(10).map((at) => on(at).update(cards, 'a', { [`f${at}`]: at }));
    await world.result(Promise.all(updates));
    await world.result(on(0).update(cards, 'a', { gone: undefined }, { author: 'bot' }));
    const fields = Object.fromEntries(numbers(10).map((at) => [`f${at}`, at]));
    expect(await world.result(on(1).get(cards, 'a'))).toMatchObject({ author: 'bot' });
    expect(await valueOf('a')).toEqual({ n: 0, ...fields });
    await expect(world.result(on(0).update(cards, 'b', { n: 1 }))).rejects.toMatchObject({
      errorName: 'RowMissing',
    });
    await expect(on(0).get(notes, 'a')).rejects.toThrow('has events');
  });

  it('takes effect in the order of its calls, whatever their kind', async () => {
    const { world, on, valueOf } = await start();
    const calls = [
      on(0).publish(cards, { key: 'a', value: { n: 1 } }),
      on(0).mutate(add, 'a', { user: { id: 'ann' } }),
      on(0).update(cards, 'a', { tag: 'x' }),
      on(0).publish(cards, { key: 'b', value: { n: 7 } }),
      on(0).mutate(swap, ['a', 'b']),
    ];
    await world.result(Promise.all(calls));
    expect([await valueOf('a'), await valueOf('b')]).toEqual([
      { n: 7, by: 'ann', tag: 'x' },
      { n: 2 },
    ]);
  });

  it('gives no number twice from two servers', async () => {
    const { world, on } = await start();
    const results = await world.result(
      Promise.all(numbers(40).map((at) => on(at).mutate(add, 'a'))),
    );
    expect(results.map(({ value }) => value).sort((a, b) => a - b)).toEqual(numbers(40, 1));
  });

  it('writes once for a key: at the same time, on two servers, and after the index is lost', async () => {
    const { world, on, valueOf } = await start();
    const all = (at: number) =>
      Promise.all([
        on(at).mutate(add, 'a', { idempotencyKey: 'one: 1|' }),
        on(at).publish(notes, { value: at, idempotencyKey: 'one: 1|' }),
      ]);
    const [first, ...others] = await world.result(Promise.all(numbers(4).map(all)));
    expect(first![0].value).toBe(1);
    for (const other of others) expect(other).toEqual(first);
    await world.result(on(0).update(cards, 'a', { n: 5 }, { idempotencyKey: 'two' }));
    await world.result(on(0).mutate(add, 'a'));
    const server = world.servers[1]!;
    server.kill();
    server.store.lose();
    server.start();
    await world.until(() => server.isReady);
    expect(await world.result(all(1))).toEqual(first);
    await world.result(on(1).update(cards, 'a', { n: 5 }, { idempotencyKey: 'two' }));
    expect(await valueOf('a')).toMatchObject({ n: 6 });
    expect(await world.result(on(0).read(notes))).toHaveLength(1);
    const empty = on(0).publish(notes, { value: 1, idempotencyKey: '' });
    await expect(world.result(empty)).rejects.toThrow(RangeError);
  });

  it('keeps the refusal of a key', async () => {
    const { world, on, valueOf } = await start();
    const call = (at: number) =>
      world.result(on(at).mutate(swap, ['a', 'b'], { idempotencyKey: 'k' }));
    await expect(call(0)).rejects.toMatchObject({
      errorName: 'NotAllowed',
      reason: 'no such card',
    });
    for (const key of ['a', 'a', 'b']) await world.result(on(0).mutate(add, key));
    await expect(call(1)).rejects.toMatchObject({ errorName: 'NotAllowed' });
    expect(await valueOf('a')).toMatchObject({ n: 2 });
  });
});
