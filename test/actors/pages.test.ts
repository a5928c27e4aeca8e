/** Tests the handles of pages on a broker in this process: rules, predictions, and what becomes of them. */
import type { useSelector } from '@xstate/react';
import { attach, discardFile } from 'odradek/files';
import { defineApp, refuse, topic } from 'odradek/rooms';
import { startTestBroker } from 'odradek/testing';
import { addressOf, durable, host } from 'odradek/xstate';
import { describe, expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';

const machine = createMachine({
  context: { count: 0, by: '' },
  initial: 'open',
  states: { open: { on: { close: 'closed' } }, closed: { type: 'final' } },
  on: {
    add: {
      actions: assign({
        count: ({ context }) => context.count + 1,
        by: ({ event, self }) => `${event['sender']} at ${addressOf(self).id}`,
      }),
    },
    throw: {
      actions: () => {
        throw new Error('on purpose');
      },
    },
  },
});
const counters = durable('counter', machine, { partitions: 2, removeAfterMs: 60_000 });
const options = {
  actors: [counters],
  authenticate: () => undefined,
  rooms: { all: { read: () => true } },
};

async function start() {
  const asked: string[] = [];
  const app = defineApp({
    ...options,
    rooms: {
      ...options.rooms,
      'counter/:id': {
        read: (user) => user.id !== 'eve',
        send(user, { params, event }) {
          asked.push(event.type);
          return user.id === params.id || refuse('not yours');
        },
      },
    },
  });
  const broker = await startTestBroker({ app });
  const [bus, ann] = [await broker.connect(), await broker.connectAs({ id: 'ann' })];
  onTestFinished(async () => {
    await Promise.all([ann.close(), bus.close()]);
    await broker.stop();
  });
  const run = () => host(bus, [counters], { isAlone: true, onError() {} });
  return { broker, bus, ann, asked, run, counter: counters.get(ann, 'ann') };
}

describe('the handle of a page', () => {
  it('predicts while no host runs, and never goes back or applies an event twice', async () => {
    const { ann, run, counter } = await start();
    const counts: number[] = [];
    counter.subscribe(({ context }) => counts.push(context.count));
    await Promise.all(Array.from({ length: 50 }, () => counter.send({ type: 'add' })));
    await ann.flush();
    expect(counter.getSnapshot().context).toEqual({ count: 50, by: 'ann at ann' });
    expect(counter.getStatus()).toMatchObject({ exists: false, pending: 50 });
    await run();
    for (let more = 0; more < 10; more++) await counter.send({ type: 'add', sender: 'bob' });
    await expect.poll(() => counter.getStatus().pending).toBe(0);
    expect(counter.getSnapshot().context).toEqual({ count: 60, by: 'ann at ann' });
    expect(counts).toEqual(counts.toSorted((one, other) => one - other));
  });

  it('tells each `ask` its fate, also when many steps are stored at once', async () => {
    const { ann, run, counter } = await start();
    const types = ['throw', ...Array.from({ length: 12 }, () => 'add'), 'throw'];
    const fates = types.map((type) =>
      counter.ask({ type }).then(
        () => 'add',
        ({ name }: Error) => (name === 'EventSetAside' ? 'throw' : name),
      ),
    );
    await ann.flush();
    await run();
    expect(await Promise.all(fates)).toEqual(types);
    expect((await counter.load()).context.count).toBe(12);
  });

  it.each([false, true])(
    'does not know the fate of an `ask` after a removal (created again: %s)',
    async (isCreated) => {
      const { bus, ann, run, counter } = await start();
      const fate = counter.ask({ type: 'throw' }).catch(({ name }: Error) => name);
      await ann.flush();
      for (const type of isCreated ? ['odradek.remove', 'add'] : ['odradek.remove'])
        await bus.send(counters.topics.events, { key: 'counter/ann', value: { type } });
      await run();
      // The host may store the failure before it takes the removal.
      expect(['OutcomeUnknown', 'EventSetAside']).toContain(await fate);
    },
  );

  it('cannot send a reference to a file', async () => {
    const app = defineApp({
      ...options,
      topics: [topic('photos', { keep: 'latest', partitions: 1, files: ['photo'] })],
      rooms: { 'counter/:id': { read: () => true, send: () => true } },
    });
    await using broker = await startTestBroker({ app });
    await using ann = await broker.connectAs({ id: 'ann' });
    const photo = await attach(ann.room('counter/ann'), new Blob(['a']));
    await expect(counters.get(ann, 'ann').ask({ type: 'add', photo })).rejects.toThrow(
      'actors cannot have files',
    );
    await expect.poll(() => discardFile(ann.room('counter/ann'), photo)).toBe(true);
  });

  it('rejects what is refused, late, not JSON or only for servers', async () => {
    const { broker, bus, ann, counter } = await start();
    await expect(counters.get(ann, 'bob').ask({ type: 'add' })).rejects.toThrow('not yours');
    await expect.poll(() => ann.getSnapshot().refused).toBe(0);
    await expect(counter.ask({ type: 'add' }, { timeoutMs: 1 })).rejects.toThrow('not answered');
    expect(() => counter.send({ type: 'add', at: new Date(0) })).toThrow('plain JSON');
    await expect(counter.remove()).rejects.toThrow('a page cannot remove');
    await expect(host(ann as unknown as typeof bus, [counters])).rejects.toThrow('cannot host');
    expect(() => counters.get(broker as never, 'ann')).toThrow('broker.connect');
    await using eve = await broker.connectAs({ id: 'eve' });
    await expect(counters.get(eve, 'ann').load()).rejects.toThrow('may not read');
  });

  it('has the type that `useSelector` wants', () => {
    type Handle = ReturnType<typeof counters.get>;
    type Selector = Parameters<typeof useSelector<Handle, number>>[1];
    expectTypeOf<Parameters<Selector>[0]['context']['count']>().toEqualTypeOf<number>();
  });

  it('does not predict the events of a removed actor', async () => {
    const { ann, run, counter } = await start();
    const running = await run();
    await counter.ask({ type: 'add' });
    await counter.ask({ type: 'close' });
    await running.advanceTime(61_000);
    // Another object for the same kind has a handle that remembers nothing.
    const fresh = durable('counter', machine).get(ann, 'ann');
    fresh.subscribe(() => {});
    await expect.poll(fresh.getStatus).toMatchObject({ isReady: true, exists: false, pending: 0 });
    expect((await fresh.ask({ type: 'add' })).context.count).toBe(1);
  });
});

describe('the room of an actor', () => {
  it('takes only events, and only its own', async () => {
    const { ann, asked } = await start();
    const [events, state] = [counters.topics.events.name, counters.topics.state.name];
    ann.onRefused(() => {});
    for (const [room, topic, message] of [
      ['counter/ann', events, { value: { type: 'odradek.remove' } }],
      ['counter/ann', events, { value: { type: 'xstate.stop' } }],
      ['counter/ann', events, { value: 'add' }],
      ['counter/ann', events, { key: 'a', value: { type: 'add' } }],
      ['counter/ann', state, { key: 'state', value: { type: 'add' } }],
      ['all', events, { value: { type: 'add' } }],
    ] as const) {
      const write = await ann.room(room).publish<unknown>(topic, message);
      expect(await write.settled()).toMatchObject({ state: 'refused' });
    }
    expect(asked).toEqual([]);
  });

  it('is deleted with the actor that a host has in memory', async () => {
    const { broker, bus, run, counter } = await start();
    await run();
    await counter.ask({ type: 'add' });
    await broker.room('counter/ann').delete();
    expect(await broker.room('counter/ann').read(counters.topics.events)).toEqual([]);
    expect((await counters.get(bus, 'ann').ask({ type: 'add' })).context.count).toBe(1);
  });

  it('has topics with the settings that a host would give them', async () => {
    const { bus } = await start();
    await counters.get(bus, 'ann').send({ type: 'add' });
    await durable('other', machine).get(bus, 'ann').send({ type: 'add' });
    const settings = async (topic: string) =>
      (await bus.admin.describeConfig({ topic })).map(({ name, value }) => [name, value]);
    for (const part of ['events', 'state'])
      expect(await settings(`odradek.actors.counter.${part}`)).toEqual(
        await settings(`odradek.actors.other.${part}`),
      );
  });

  it('gets no host if its states would be deleted', async () => {
    const { bus } = await start();
    const others = durable('other', machine, { partitions: 1 });
    await bus.admin.createTopic({ name: others.topics.state.name, partitions: 1 });
    await expect(host(bus, [others])).rejects.toThrow('cleanup.policy');
  });

  it.each([
    [{ rooms: { ':kind/:id': { read: () => true, send: () => true } } }, 'KIND/:id'],
    [{ topics: [counters.topics.state] }, 'belongs to durable actors'],
    [{ actors: [machine] }, 'results of durable'],
  ])('cannot be defined wrongly (%#)', (wrong, message) => {
    expect(() => defineApp({ ...options, ...wrong } as typeof options)).toThrow(message);
  });
});
