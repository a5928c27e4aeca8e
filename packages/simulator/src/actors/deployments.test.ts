/** After a deployment, each `after` and `invoke` of an actor's state runs, has had its run, or is reported. */
import { durable, idempotencyKey, retryActors } from '@odradek/actors';
import type { Durable } from '@odradek/actors';
import { Bus } from '@odradek/client';
import { describe, expect, it } from 'vitest';
import { createMachine, fromCallback, fromPromise, sendTo, setup, stopChild } from 'xstate';
import { ClusterWorld } from '../cluster-world.ts';
import { hostJobs } from '../testing/host-jobs.ts';
import { startClient } from '../workload/client-host.ts';
import { HostNode } from './host-node.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

const movingTo = (value: string, more = {}) => ({
  version: 2,
  migrate: (it: object) => ({ ...it, value, ...more }),
});

/** The first deployment has the actor 1, which is two minutes old when this resolves. */
async function begin(states: object, more?: object) {
  const world = new ClusterWorld({ seed: 1, jobs: hostJobs(), brokers: 1 });
  world.brokers[0]!.start();
  await world.until(() => world.brokers[0]!.isUp);
  const bus = new Bus(startClient(world.environment, 'program', 'program').cluster);
  const log: unknown[] = [];
  const charges: { readonly key: string; readonly resolve: () => void }[] = [];
  const base = setup({
    actions: { remind: () => void log.push('remind') },
    delays: { never: () => (nodes.length > 1 ? 1 : Infinity) },
    actors: {
      quick: fromPromise(async ({ input }) => void log.push(input ?? 'quick')),
      charge: fromPromise<void>(
        ({ self }) =>
          new Promise((resolve) => charges.push({ key: idempotencyKey(self), resolve })),
      ),
      ear: fromCallback(({ receive }) => receive(({ type }) => log.push(type))),
    },
  });
  const nodes: HostNode[] = [];
  let kind: Durable;
  function deploy(next: object, options = {}, actors = {}): HostNode {
    const initial = Object.keys(next)[0];
    const config = { id: 'job', context: { n: 7 }, initial, states: { ...next, over: {} } };
    const machine = base.createMachine(config as never).provide({ actors });
    const own = durable('job', machine as never, { partitions: 1, ...options }) as Durable;
    kind = own;
    nodes.at(-1)?.kill();
    const name = `h${nodes.length}`;
    const node = new HostNode(world.environment, name, { kindsOf: () => [own], isAlone: true });
    nodes.push(node);
    node.start();
    return node;
  }
  const ask = (type: string, id = '1') => world.result(kind.get(bus, id).ask({ type }));
  const after = async (minutes: number, id = '1'): Promise<unknown> => {
    await world.wait(minutes * MINUTE_MS);
    return (await world.result(kind.get(bus, id).load())).value;
  };
  deploy(states, {}, more);
  await ask('go');
  await after(2);
  const errors = (): string[] => nodes.flatMap((it) => it.errors);
  return { world, bus, kind: () => kind, log, charges, deploy, ask, after, errors };
}

describe('an `after` that a deployment gives to a resting actor', () => {
  const timed = { after: { [10 * MINUTE_MS]: 'over' } };

  it.each([
    ['in its state', { open: timed }, {}],
    ['by a migration', { open: {}, closing: timed }, movingTo('closing')],
  ])('starts %s, and outlasts the host', async (_, states, options) => {
    const { deploy, after, errors } = await begin({ open: {} });
    deploy(states, options);
    await after(5);
    deploy(states, options);
    expect(await after(4)).not.toBe('over');
    expect([await after(2), errors()]).toEqual(['over', []]);
  });

  it('starts in a child', async () => {
    const states = { open: { invoke: { id: 'child', src: 'child', onDone: 'over' } } };
    const childOf = (open: object): object => ({
      child: createMachine({ initial: 'open', states: { open, over: { type: 'final' } } }),
    });
    const { deploy, after } = await begin(states, childOf({}));
    deploy(states, {}, childOf(timed));
    expect(await after(11)).toBe('over');
  });

  it('starts in all actors, while events go first, and no later host looks at them', async () => {
    const { world, bus, kind, deploy, ask, after } = await begin({ open: {} });
    const ids = Array.from({ length: 1500 }, (_, at) => `n${at}`);
    await world.result(Promise.all(ids.map((id) => kind().get(bus, id).send({ type: 'go' }))));
    await after(1);
    const first = deploy({ open: timed });
    await world.until(() => (first.host?.partitions[0]?.actorsInMemory ?? 0) > 0);
    await ask('go', 'new');
    expect(first.host!.partitions[0]!.actorsInMemory).toBeLessThan(ids.length);
    await after(1);
    const second = deploy({ open: timed });
    await world.wait(10_000);
    expect(second.host!.partitions).toMatchObject([{ isRunning: true, actorsInMemory: 0 }]);
    expect([await after(10, 'n0'), await after(0, 'n1499')]).toEqual(['over', 'over']);
  });

  it('leaves the other actors to the former version', async () => {
    const states = { open: { on: { end: 'over' } }, other: timed };
    const { deploy, ask, after, errors } = await begin(states);
    deploy(states, movingTo('open'));
    await after(1);
    deploy(states);
    expect([(await ask('end')).value, errors()]).toEqual(['over', []]);
  });
});

describe('an `after` that has passed', () => {
  const reminder = { [MINUTE_MS]: { actions: 'remind' } };
  const added = { [HOUR_MS]: 'over' };

  it.each([
    ['without a target', reminder, ['remind']],
    ['under a false guard', { [MINUTE_MS]: { guard: () => log.length > 0, target: 'over' } }, []],
    ['with an endless delay', { never: 'over' }, []],
  ])('%s does not run again, also in a renamed state', async (_, passed, expected) => {
    log.length = 0;
    const world = await begin({ open: { after: passed } });
    log.push('the guard is true now');
    world.deploy({ open: { after: { ...passed, ...added } } });
    expect(await world.after(5)).toBe('open');
    world.deploy({ renamed: { after: { ...passed, ...added } } }, movingTo('renamed'));
    expect([await world.after(50), await world.after(6)]).toEqual(['renamed', 'over']);
    expect([world.log, world.errors()]).toEqual([expected, []]);
  });
  const log: string[] = [];

  it('does not get the timer of one that is removed', async () => {
    const {
      deploy,
      after,
      log: done,
    } = await begin({ open: { after: { ...reminder, ...added } } });
    deploy({ open: { after: reminder } });
    expect([await after(90), done]).toEqual(['open', ['remind']]);
  });

  it('is reported once if its delay has changed, because it may be another one', async () => {
    const { deploy, after, log: done, errors } = await begin({ open: { after: reminder } });
    const states = { open: { after: { [2 * MINUTE_MS]: { actions: 'remind' } } } };
    deploy(states);
    await after(5);
    deploy(states, movingTo('open'));
    await after(5);
    expect(done).toEqual(['remind']);
    expect(errors()).toEqual([expect.stringMatching(/job\/1, the `after` 120000 .* not running/)]);
  });
});

describe('an `invoke` that a deployment gives to a resting actor', () => {
  const input = ({ context }: { context: { n: number } }): number => context.n;
  const invoking = { invoke: { src: 'quick', input, onDone: 'over' } };

  it.each([
    ['in its state', { open: invoking }, {}],
    ['by a migration', { open: {}, closing: invoking }, movingTo('closing')],
  ])('starts %s', async (_, states, options) => {
    const { deploy, after, log, errors } = await begin({ open: {} });
    deploy(states, options);
    expect([await after(1), log, errors()]).toEqual(['over', [7], []]);
  });

  it('starts before the next event', async () => {
    const { deploy, ask, after, log } = await begin({ open: {} });
    const on = { tell: { actions: sendTo('ear', { type: 'heard' }) } };
    deploy({ open: { invoke: { id: 'ear', src: 'ear' }, on } });
    await ask('tell');
    await after(1);
    expect(log).toEqual(['heard']);
  });

  it('is set aside until a retry if its input needs the event', async () => {
    const { world, bus, kind, deploy, after, log, errors } = await begin({ open: {} });
    const fromEvent = ({ event }: { event: { n: number } }): number => event.n;
    deploy({ open: { invoke: { ...invoking.invoke, input: fromEvent } } });
    expect([await after(1), log]).toEqual(['open', []]);
    deploy({ open: invoking });
    await world.result(retryActors(bus, kind()));
    expect([await after(1), log]).toEqual(['over', [7]]);
    expect(errors()).toEqual([expect.stringContaining('reads the event')]);
  });
});

describe('an `invoke` that has had its run', () => {
  const quick = { invoke: { src: 'quick' } };

  it('does not run again, also in a renamed state', async () => {
    const { deploy, after, log, errors } = await begin({ open: quick });
    deploy({ open: { ...quick, after: { [HOUR_MS]: 'over' } } });
    await after(1);
    deploy({ renamed: quick }, movingTo('renamed'));
    expect([await after(1), log, errors()]).toEqual(['renamed', ['quick'], []]);
  });

  it('does not run again after `stopChild`', async () => {
    const open = { invoke: { id: 'c', src: 'charge' }, on: { stop: { actions: stopChild('c') } } };
    const { deploy, ask, after, charges, errors } = await begin({ open });
    await ask('stop');
    deploy({ open }, movingTo('open'));
    await after(1);
    expect([charges.length, errors()]).toEqual([1, []]);
  });

  it.each([
    ['keeps', {}],
    ['drops', { children: {} }],
  ])('is reported if a migration %s it where an `onDone` waits', async (_, more) => {
    const { deploy, after, log, errors } = await begin({ open: quick });
    deploy({ next: { invoke: { src: 'quick', onDone: 'over' } } }, movingTo('next', more));
    expect([await after(1), log]).toEqual(['next', ['quick']]);
    expect(errors()).toEqual([expect.stringContaining('`invoke` 0.job.next is not running')]);
  });
});

describe('a running child', () => {
  const charge = { src: 'charge', onDone: 'over' };
  const renaming = {
    version: 2,
    migrate: (it: { children: object }) => ({
      ...it,
      children: { b: Object.values(it.children)[0] },
    }),
  };

  it.each([
    ['its state is renamed', {}, { paying: { invoke: charge } }, movingTo('paying')],
    ['it gets an id', {}, { open: { invoke: { ...charge, id: 'b' } } }, {}],
    ['its id changes', { id: 'a' }, { open: { invoke: { ...charge, id: 'b' } } }, {}],
    ['`migrate` renames it', { id: 'a' }, { open: { invoke: { ...charge, id: 'b' } } }, renaming],
    ['another takes its position', {}, { open: { invoke: [{ src: 'quick' }, charge] } }, {}],
  ])('keeps its `onDone` and its key when %s', async (_, id, states, options) => {
    const { deploy, after, charges, errors } = await begin({
      open: { invoke: { ...charge, ...id } },
    });
    deploy(states, options);
    expect(await after(1)).not.toBe('over');
    expect(charges.map(({ key }) => key)).toEqual([charges[0]!.key, charges[0]!.key]);
    charges[1]!.resolve();
    expect([await after(1), errors()]).toEqual(['over', []]);
  });

  it('lets its actor wait if it could belong to several', async () => {
    const { deploy, after, charges, errors } = await begin({ open: { invoke: charge } });
    deploy({ open: { invoke: ['a', 'b'].map((id) => ({ ...charge, id })) } });
    await after(1);
    expect([charges.length, errors()]).toEqual([1, [expect.stringContaining('rename them')]]);
  });

  it('lets its actor wait if its logic has no name, and its state is renamed', async () => {
    const invoke = { src: fromPromise(() => new Promise(() => {})), onDone: 'over' };
    const { deploy, after, errors } = await begin({ open: { invoke } });
    deploy({ paying: { invoke } }, movingTo('paying'));
    await after(1);
    expect(errors()).toEqual([expect.stringMatching(/waits for another host.*'open'/)]);
  });
});
