/** Tests what the records of an actor show a page, and what a page may claim in the headers of its events. */
import { defineApp } from 'odradek/rooms';
import { startTestBroker } from 'odradek/testing';
import { durable, host, type Durable } from 'odradek/xstate';
import { expect, it, onTestFinished } from 'vitest';
import { assign, createMachine, fromPromise, raise, setup } from 'xstate';

const SECRET = 'MADE-UP';

const machine = setup({
  actors: {
    slow: fromPromise(() => new Promise(() => {})),
    quick: fromPromise(async () => SECRET),
    child: createMachine({
      context: ({ input }) => ({ input }),
      initial: 'packed',
      states: { packed: {} },
    }),
  },
}).createMachine({
  context: { bids: {} as Record<string, string>, error: undefined as unknown },
  entry: [
    raise({ type: 'later', key: SECRET }, { delay: 1e9 }),
    assign({ error: () => Object.assign(new Error('declined'), { request: SECRET }) }),
  ],
  invoke: (['slow', 'quick', 'child'] as const).map((src) => ({
    id: src,
    src,
    input: { key: SECRET },
  })) as never,
  on: {
    bid: {
      actions: assign({
        bids: ({ context, event }) => ({
          ...context['bids'],
          [event['sender']]: `${context['bids'][event['sender']] ?? ''}${event['bid']}`,
        }),
      }),
    },
  },
});

async function start(kind: Durable) {
  const rooms = { 'auction/:id': { read: () => true, send: () => true } };
  const broker = await startTestBroker({
    app: defineApp({ actors: [kind], authenticate: () => undefined, rooms }),
  });
  const [bus, ann, bob] = [
    await broker.connect(),
    await broker.connectAs({ id: 'ann' }),
    await broker.connectAs({ id: 'bob' }),
  ];
  onTestFinished(async () => {
    await Promise.all([ann.close(), bob.close(), bus.close()]);
    await broker.stop();
  });
  await host(bus, [kind], { isAlone: true });
  await kind.get(bus, '1').create({ key: SECRET });
  /** All that ann's page gets from the moment of this call, as text. */
  const received = (): (() => Promise<string>) => {
    const room = ann.room('auction/1');
    const stores = [room.rows(kind.topics.state), room.timeline(kind.topics.events)] as const;
    const seen: unknown[] = [];
    const note = (): number =>
      seen.push([...stores[0].getSnapshot().rows], stores[1].getSnapshot().messages);
    for (const store of stores) store.subscribe(note);
    return async () => {
      await expect.poll(() => stores.every((it) => it.getSnapshot().isReady)).toBe(true);
      for (const topic of [kind.topics.state.name, kind.topics.events.name])
        seen.push(await broker.room('auction/1').preload(topic, { user: { id: 'ann' } }));
      return JSON.stringify(seen);
    };
  };
  return { bus, ann, bob, received };
}

it('a page gets the states of children, but no inputs, results or timers', async () => {
  const kind = durable('auction', machine, { partitions: 1 });
  const { bus, ann, bob, received } = await start(kind);
  const textOf = received();
  const auction = kind.get(ann, '1');
  await expect
    .poll(async () => (await auction.load()).children['quick']?.getSnapshot().status)
    .toBe('done');
  for (const user of [bob, ann, ann])
    await kind.get(user, '1').ask({ type: 'bid', bid: '7' }, { idempotencyKey: 'one' });
  const { context, children } = await auction.load();
  expect([
    context['bids'],
    (children['child']!.getSnapshot() as { value?: unknown }).value,
  ]).toEqual([{ ann: '7', bob: '7' }, 'packed']);
  const text = await textOf();
  expect([text.includes('declined'), text.includes(SECRET)]).toEqual([true, false]);
  expect((await kind.get(bus, '1').load()).children['quick']?.getSnapshot().output).toBe(SECRET);

  // A version that the server lacks stays in the outbox, and so stops nobody else.
  await durable('auction', machine, { version: 2 }).get(bob, '1').send({ type: 'bid', bid: '8' });
  await expect
    .poll(() => JSON.stringify(bob.room('auction/1').getSnapshot()))
    .toContain('ServerOutdated');
  expect((await auction.ask({ type: 'bid', bid: '9' })).context['bids']).toEqual({
    ann: '79',
    bob: '7',
  });
});

it("a view gives each user their part, no one else's events, and nothing if it throws", async () => {
  const kind = durable('auction', machine, {
    partitions: 1,
    view({ context }, user) {
      if (context['bids'].ann === '12') throw new Error('on purpose');
      return { context: { bids: { [user.id]: context['bids'][user.id] } } };
    },
  });
  const { ann, bob, received } = await start(kind);
  await kind.get(bob, '1').ask({ type: 'bid', bid: SECRET });
  const textOf = received();
  const auction = kind.get(ann, '1');
  auction.subscribe(() => {});
  await auction.load();
  expect((await kind.get(bob, '1').ask({ type: 'bid', bid: SECRET })).context).toEqual({
    bids: { bob: SECRET + SECRET },
  });
  expect((await auction.ask({ type: 'bid', bid: '1' })).context).toEqual({ bids: { ann: '1' } });
  expect((await auction.ask({ type: 'bid', bid: '2' })).context).toEqual({});
  expect(auction.getStatus().error?.message).toContain('cannot show this actor');
  expect(await textOf()).not.toMatch(new RegExp(`${SECRET}|bob`));
});
