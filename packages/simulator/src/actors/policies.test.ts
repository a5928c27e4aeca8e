/** Tests in virtual time what keeps actors going: the policy of promises, versions, and the keys of callers. */
import { attemptOf, durable, idempotencyKey, listActors, retryActors } from '@odradek/actors';
import type { ActorFilter, Durable, PromisePolicy } from '@odradek/actors';
import { Bus } from '@odradek/client';
import { describe, expect, it } from 'vitest';
import {
  assign,
  createMachine,
  fromCallback,
  fromPromise,
  sendTo,
  setup,
  spawnChild,
  stopChild,
  toPromise,
} from 'xstate';
import type { AnyStateMachine } from 'xstate';
import { ClusterWorld } from '../cluster-world.ts';
import { hostJobs } from '../testing/host-jobs.ts';
import { startClient } from '../workload/client-host.ts';
import { HostNode, type HostNodeOptions } from './host-node.ts';

async function startWorld() {
  const world = new ClusterWorld({ seed: 1, jobs: hostJobs(), brokers: 1 });
  world.brokers[0]!.start();
  await world.until(() => world.brokers[0]!.isUp);
  const bus = new Bus(startClient(world.environment, 'program', 'program').cluster);
  let hosts = 0;
  const startHost = (
    kinds: Durable | Durable[],
    options: Partial<HostNodeOptions> = {},
  ): HostNode => {
    const all = { kindsOf: () => [kinds].flat(), isAlone: true, ...options };
    const node = new HostNode(world.environment, `h${++hosts}`, all);
    node.start();
    return node;
  };
  const ask = (kind: Durable, id: string, type: string, options = {}) =>
    world.result(kind.get(bus, id).ask({ type }, options));
  const load = (kind: Durable, id: string) => world.result(kind.get(bus, id).load());
  const collect = async (kind: Durable, filter: ActorFilter): Promise<string[]> => {
    const ids: string[] = [];
    for await (const { id } of listActors(bus, kind, filter)) ids.push(id);
    return ids.sort();
  };
  const list = (kind: Durable, filter: ActorFilter) => world.result(collect(kind, filter));
  return { world, bus, startHost, ask, load, list };
}

const kindOf = (machine: AnyStateMachine, options = {}): Durable =>
  durable('job', machine, { partitions: 1, ...options });

const fail = (): never => {
  throw new Error('on purpose');
};

interface Call {
  readonly id: string;
  readonly attempt: number;
  readonly key: string;
  readonly signal: { readonly aborted: boolean };
  resolve(): void;
  reject(error: Error): void;
}

function jobsWith(policy: PromisePolicy, partitions = 1): { jobs: Durable; calls: Call[] } {
  const calls: Call[] = [];
  const work = fromPromise<void, string>(
    ({ input: id, self, signal }) =>
      new Promise((resolve, reject) => {
        calls.push({
          id,
          attempt: attemptOf(self),
          key: idempotencyKey(self),
          signal,
          resolve,
          reject,
        });
      }),
  );
  const machine = setup({ actors: { work } }).createMachine({
    context: ({ input }) => ({ id: (input as { id: string }).id, notes: [] as string[] }),
    initial: 'working',
    states: {
      working: {
        invoke: {
          id: 'work',
          src: 'work',
          input: ({ context }) => context['id'],
          onDone: 'done',
          onError: 'failed',
        },
        on: {
          cancel: 'cancelled',
          throw: {
            target: 'cancelled',
            actions: [({ context }) => context['notes'].push('x'), fail],
          },
          stray: {
            target: 'cancelled',
            actions: sendTo(kindOf(createMachine({})).ref('1'), {
              type: 'x',
              text: 'x'.repeat(600_000),
            }),
          },
        },
      },
      cancelled: {},
      done: { type: 'final' },
      failed: {},
    },
  });
  return { jobs: kindOf(machine, { promises: { work: policy }, partitions }), calls };
}

describe('a promise', () => {
  it('is tried again after pauses that grow and outlast its host, with the same key', async () => {
    const { world, startHost, ask, load } = await startWorld();
    const { jobs, calls } = jobsWith({ attempts: 3, backoffMs: 10_000 });
    let node = startHost(jobs);
    await ask(jobs, '1', 'start');
    for (const [at, pauseMs] of [10_000, 20_000].entries()) {
      calls[at]!.reject(new Error('busy'));
      await world.wait(1000);
      node.kill();
      node = startHost(jobs);
      await world.wait(0.8 * pauseMs - 1100);
      expect(calls).toHaveLength(at + 1);
      await world.wait(0.4 * pauseMs + 1000);
    }
    calls[2]!.reject(new Error('busy'));
    await world.wait(1000);
    expect(calls.map(({ attempt, key }) => [attempt, key])).toEqual(
      [1, 2, 3].map((it) => [it, calls[0]!.key]),
    );
    expect((await load(jobs, '1')).value).toBe('failed');
  });

  it('fails at once with an error that is not retriable', async () => {
    const { world, startHost, ask, load } = await startWorld();
    const { jobs, calls } = jobsWith({
      attempts: 3,
      isRetriable: (it) => !(it instanceof RangeError),
    });
    startHost(jobs);
    await ask(jobs, '1', 'start');
    calls[0]!.reject(new RangeError('declined'));
    await world.wait(100);
    expect((await load(jobs, '1')).value).toBe('failed');
  });

  it('waits in line beyond its limit, also out of memory, while events free places', async () => {
    const { world, startHost, ask, list } = await startWorld();
    const { jobs, calls } = jobsWith({ concurrency: 2 }, 2);
    startHost(jobs, { memoryBytes: 1 });
    const started = async (): Promise<string> =>
      world.wait(1000).then(() => calls.map(({ id }) => id).join(''));
    for (const id of 'abcdef') await ask(jobs, id, 'start');
    expect(await started()).toBe('ab');
    await ask(jobs, 'c', 'cancel');
    await ask(jobs, 'a', 'cancel');
    expect(await started()).toBe('abd');
    for (let at = 1; at < 5; at++) {
      calls[at]!.resolve();
      expect(await started()).toBe('abdef'.slice(0, at + 3));
    }
    expect(await list(jobs, { status: 'done' })).toEqual([...'bdef']);
  });

  it('gets the place that a timer of its own actor frees', async () => {
    const { world, startHost, ask } = await startWorld();
    const started: unknown[] = [];
    const work = fromPromise(({ input }) => new Promise(() => started.push(input)));
    const machine = setup({ actors: { work } }).createMachine({
      invoke: { src: 'work', input: 'first', id: 'first' },
      initial: 'on',
      states: {
        on: {
          invoke: { src: 'work', input: 'second' },
          after: { 1000: { actions: stopChild('first') } },
        },
      },
    });
    const jobs = kindOf(machine, { promises: { '*': { concurrency: 1 } } });
    startHost(jobs);
    await ask(jobs, '1', 'start');
    expect(started).toEqual(['first']);
    await world.wait(2000);
    expect(started).toEqual(['first', 'second']);
  });

  it('that makes its input unfit for storing stops no other actor', async () => {
    const { world, startHost, ask, list } = await startWorld();
    const work = fromPromise(({ input }) =>
      Promise.reject(Object.assign(input as object, { fail })),
    );
    const machine = setup({ actors: { work } }).createMachine({
      invoke: { src: 'work', input: () => ({}) },
    });
    const jobs = kindOf(machine, { promises: { work: { attempts: 2 } } });
    startHost(jobs);
    await ask(jobs, '1', 'start');
    await world.wait(5000);
    expect(await list(jobs, { needsRetry: true })).toEqual(['1']);
  });

  it.each(['throw', 'stray'])(
    'runs on when the step %s leaves its state and fails',
    async (type) => {
      const { world, bus, startHost, ask } = await startWorld();
      const { jobs, calls } = jobsWith({});
      startHost(jobs);
      await ask(jobs, '1', 'start');
      await expect(ask(jobs, '1', type)).rejects.toMatchObject({ name: 'EventSetAside' });
      expect(await ask(jobs, '1', 'look')).toMatchObject({
        value: 'working',
        context: { notes: [] },
      });
      expect(calls.map(({ signal }) => signal.aborted)).toEqual([false]);
      const ended = toPromise(jobs.get(bus, '1'));
      calls[0]!.resolve();
      await world.result(ended);
      await world.result(toPromise(jobs.get(bus, '1')));
    },
  );

  it('that ends each host is set aside alone, until a retry', async () => {
    const { world, bus, startHost, load, list } = await startWorld();
    const { jobs, calls } = jobsWith({});
    for (const id of ['bad', 'good']) await world.result(jobs.get(bus, id).send({ type: 'start' }));
    let [node, crashes] = [startHost(jobs), 0];
    for (let round = 0; round < 8; round++) {
      await world.wait(2000);
      const running = calls.splice(0);
      if (running.some(({ id }) => id === 'bad')) {
        node.kill();
        [node, crashes] = [startHost(jobs), crashes + 1];
      } else for (const call of running) call.resolve();
    }
    expect([crashes, (await load(jobs, 'good')).value]).toEqual([5, 'done']);
    expect(node.errors).toEqual([expect.stringContaining('5 hosts in a row have ended')]);
    expect(await world.result(retryActors(bus, jobs, { state: 'done' }))).toEqual([]);
    expect(await world.result(retryActors(bus, 'job', { state: 'working' }))).toEqual(['bad']);
    await world.until(() => calls.length > 0);
    expect(await list(jobs, { needsRetry: true })).toEqual([]);
  });

  it('is not blamed for hosts that close, or that it has outlived for long', async () => {
    const { world, bus, startHost } = await startWorld();
    const { jobs, calls } = jobsWith({ crashesMax: 2, survivalMs: 5000 });
    await world.result(jobs.get(bus, '1').send({ type: 'start' }));
    for (const [at, isKilled] of [false, false, false, true, true, true, true].entries()) {
      const node = startHost(jobs, { closeTimeoutMs: 100 });
      await world.wait(isKilled ? 7000 : 2000);
      expect(calls).toHaveLength(at + 1);
      if (isKilled) node.kill();
      else await world.result(node.stop());
    }
  });

  it('may finish while its host closes', async () => {
    const { world, startHost, ask, list } = await startWorld();
    const { jobs, calls } = jobsWith({});
    const node = startHost(jobs);
    for (const id of ['quick', 'slow']) await ask(jobs, id, 'start');
    const closed = node.stop();
    await world.wait(4000);
    calls[0]!.resolve();
    await world.result(closed);
    expect(calls.map(({ signal }) => signal.aborted)).toEqual([false, true]);
    expect(await list(jobs, { state: 'done' })).toEqual(['quick']);
  });

  it('has no policy under a misspelt name', async () => {
    const { world, startHost } = await startWorld();
    const { errors } = startHost(kindOf(jobsWith({}).jobs.machine, { promises: { wrok: {} } }));
    await world.until(() => errors.length > 0);
    expect(errors[0]).toContain('promises: `wrok` is unknown: use *, work');
  });
});

describe('children', () => {
  it('that have finished do not pile up', async () => {
    const { world, startHost, ask, load } = await startWorld();
    const machine = setup({
      actors: { work: fromPromise(async () => 'x'.repeat(1000)) },
    }).createMachine({
      on: { go: { actions: Array.from({ length: 30 }, () => spawnChild('work')) as never } },
    });
    const jobs = kindOf(machine);
    startHost(jobs);
    expect(Object.keys((await ask(jobs, '1', 'go')).children)).toHaveLength(30);
    await world.wait(1000);
    expect(Object.keys((await load(jobs, '1')).children)).toHaveLength(8);
  });

  it.each<readonly [string, unknown]>([
    ['list its logic under `actors`', spawnChild(fromCallback(() => {}))],
    [
      'use `onSnapshot`',
      ({ self }: { self: { subscribe(it: unknown): void } }) => self.subscribe(() => {}),
    ],
    [
      'it is a getter',
      assign({
        kept: () => ({
          get total() {
            return 1;
          },
        }),
      }),
    ],
    ['use strings as keys', assign({ kept: () => ({ [Symbol('a')]: 1 }) })],
    ['use plain objects', assign({ kept: () => new (class Cart extends Map {})() })],
    ['refer to it by an id', assign({ kept: () => ((it: unknown[]) => (it.push(it), it))([]) })],
  ])('and values that cannot be stored are refused: %s', async (remedy, actions) => {
    const { startHost, ask } = await startWorld();
    const jobs = kindOf(createMachine({ on: { go: { actions: actions as never } } }));
    startHost(jobs);
    await expect(ask(jobs, '1', 'go')).rejects.toThrow(remedy);
  });
});

const note = assign({
  notes: ({ context, event }) => `${context['notes']}${event.type.replace(/^xstate.*/, 'timer')} `,
});
const noter = (state: string, types: readonly string[]): AnyStateMachine =>
  createMachine({
    context: { notes: '' },
    initial: state,
    states: { [state]: { after: { 60_000: { actions: note as never } } } },
    on: Object.fromEntries(types.map((type) => [type, { actions: note as never }])),
  });

describe('a deployment', () => {
  const v1 = kindOf(noter('open', ['a', 'b']));
  const migrate = (it: object): object => ({ ...it, value: 'new' });
  const v2 = kindOf(noter('new', ['a', 'b', 'c']), { version: 2, migrate });

  it('lets a newer event wait with all behind it, and then takes them in the order of their times', async () => {
    const { world, bus, startHost, ask, load, list } = await startWorld();
    const old = startHost(v1);
    await ask(v1, '1', 'a');
    const asked = v2.get(bus, '1').ask({ type: 'c' }, { timeoutMs: Infinity });
    await world.wait(70_000);
    const later = v1.get(bus, '1').ask({ type: 'b' });
    expect((await ask(v1, '2', 'a')).context.notes).toBe('a ');
    expect((await load(v1, '1')).context.notes).toBe('a ');
    expect(v1.get(bus, '1').getStatus().isWaiting).toBe(true);
    expect(await list(v1, { isWaiting: true })).toEqual(['1']);
    old.kill();
    const { errors } = startHost(v2);
    expect((await world.result(asked)).context.notes).toBe('a c ');
    const foreign = await world.result(later);
    expect([foreign.matches('new'), foreign.context.notes]).toEqual([true, 'a c timer b ']);
    expect([await list(v1, { isWaiting: true }), errors]).toEqual([[], []]);
  });

  it('that does not fit loses no event and no timer, and costs nothing while it runs', async () => {
    const { world, bus, startHost, ask, load } = await startWorld();
    const first = startHost(v1);
    await ask(v1, '1', 'a');
    first.kill();
    const names = new Set<string>();
    const broken = startHost(kindOf(v2.machine), { onRequest: (_, name) => void names.add(name) });
    await world.result(
      Promise.all(Array.from({ length: 70 }, () => v1.get(bus, '1').send({ type: 'b' }))),
    );
    await world.wait(5000);
    names.clear();
    await world.wait(120_000);
    expect([...names]).toEqual(['FetchRequest']);
    expect(broken.host!.partitions).toMatchObject([{ actorsWaiting: 1 }]);
    broken.kill();
    startHost(v1);
    expect((await load(v1, '1')).context.notes).toBe(`a ${'b '.repeat(70)}timer `);
  });
});

describe('a running timer', () => {
  const MINUTE_MS = 60_000;
  const waiting = {
    waiting: { after: { [MINUTE_MS]: { actions: note }, [10 * MINUTE_MS]: 'over' } },
  };
  const machineOf = (states: object, more = {}): AnyStateMachine =>
    setup({
      delays: { long: ({ context }) => (context as { longMs: number }).longMs },
      actors: {
        child: createMachine({
          initial: 'on',
          states: { on: { after: { [10 * MINUTE_MS]: 'off' } }, off: { type: 'final' } },
        }),
      },
    }).createMachine({
      id: 'job',
      context: { notes: '', longMs: 20 * MINUTE_MS },
      initial: Object.keys(states)[0],
      states: { ...states, over: {} },
      ...more,
    } as never) as never;

  /** The deployment comes in the actor's third minute. */
  async function deploy(from: object, to: AnyStateMachine, migrate: (it: never) => object) {
    const { world, startHost, ask, load, list } = await startWorld();
    const v1 = kindOf(machineOf(from));
    const v2 = kindOf(to, { version: 2, migrate });
    const first = startHost(v1);
    await ask(v1, '1', 'go');
    await world.wait(2 * MINUTE_MS);
    first.kill();
    const { errors } = startHost(v2);
    const after = async (minutes: number) => {
      await world.wait(minutes * MINUTE_MS);
      return load(v2, '1');
    };
    return { after, errors, waiting: () => list(v2, { isWaiting: true }) };
  }
  const rename = (it: object): object => Object.assign(it, { value: 'open' });

  it.each([20 * MINUTE_MS, 'long'])('goes to a renamed state with the delay %s', async (delay) => {
    const open = { after: { [MINUTE_MS]: { actions: note }, [delay]: 'over' } };
    const { after, errors } = await deploy(waiting, machineOf({ open }), rename);
    expect((await after(17)).value).toBe('open');
    expect([await after(2), errors]).toMatchObject([
      { value: 'over', context: { notes: 'timer ' } },
      [],
    ]);
  });

  it.each(['job', 'task'])(
    'does not go to an `after` that has passed, in the machine %s',
    async (id) => {
      const after = { [MINUTE_MS]: { actions: note }, [20 * MINUTE_MS]: 'over' };
      const next = await deploy(waiting, machineOf({ waiting: { after } }, { id }), (it) => it);
      expect(await next.after(9)).toMatchObject({ value: 'over', context: { notes: 'timer ' } });
    },
  );

  it('ends with its `after`', async () => {
    const to = machineOf({ open: {} }, { after: { [20 * MINUTE_MS]: '.over' } });
    const { after, errors } = await deploy(waiting, to, rename);
    // The timer of the root counts from the deployment.
    expect((await after(19)).value).toBe('open');
    expect([(await after(2)).value, errors]).toEqual(['over', []]);
  });

  it('follows a renamed child', async () => {
    const invoking = (id: string) => ({
      waiting: { invoke: { id, src: 'child', onDone: 'over' } },
    });
    const { after } = await deploy(
      invoking('old'),
      machineOf(invoking('new')),
      (it: { children: { old: object } }) => ({ ...it, children: { new: it.children.old } }),
    );
    expect((await after(9)).value).toBe('over');
  });

  it('lets its actor wait if it could go to several states', async () => {
    const open = { initial: 'idle', states: { idle: { after: { 5: {} } } }, after: { 7: 'over' } };
    const next = await deploy(waiting, machineOf({ open }), (it: object) => ({
      ...it,
      value: { open: 'idle' },
    }));
    await next.after(9);
    expect(await next.waiting()).toEqual(['1']);
    expect(String(next.errors)).toContain('the `id` of the former state');
  });
});

describe('a caller', () => {
  it('may repeat an event with its key, also to another host, until the key expires', async () => {
    const { world, startHost, ask } = await startWorld();
    const counting = assign({ count: ({ context }) => context['count'] + 1 });
    const machine = createMachine({
      context: { count: 0 },
      on: { add: { actions: counting as never }, throw: { actions: fail } },
    });
    const jobs = kindOf(machine, { keepKeysMs: 60_000 });
    const add = async (key: string): Promise<number> =>
      (await ask(jobs, '1', 'add', { idempotencyKey: key })).context.count;
    const first = startHost(jobs);
    await expect(ask(jobs, '1', 'throw', { idempotencyKey: 'a' })).rejects.toThrow('on purpose');
    expect([await add('a'), await add('a'), await add('b')]).toEqual([1, 1, 2]);
    first.kill();
    startHost(jobs);
    expect(await add('a')).toBe(2);
    await world.wait(130_000);
    expect(await add('a')).toBe(3);
  });

  it('creates an actor with an input once, as another actor can', async () => {
    const { world, bus, startHost, ask, load } = await startWorld();
    const machine = createMachine({
      context: ({ input }) => ({ at: (input as { order: { at: Date } }).order.at }),
    });
    const jobs = kindOf(machine);
    const inputOf = (ms: number) => ({ order: { at: new Map([[ms, undefined]]) } });
    const entry = sendTo(jobs.ref('3', { input: inputOf(3) }), { type: 'go' });
    const bosses = durable('boss', createMachine({ entry: entry as never }), { partitions: 1 });
    const create = (key: string) =>
      world.result(jobs.get(bus, '1').create(inputOf(1), { idempotencyKey: key }));
    for (const ms of [2, 9])
      await world.result(jobs.get(bus, '2').send({ type: 'go' }, { input: inputOf(ms) }));
    startHost([jobs, bosses]);
    expect((await load(jobs, '1')).context).toEqual({});
    for (let count = 0; count < 2; count++) await create('a');
    await expect(create('b')).rejects.toMatchObject({ name: 'ActorExists' });
    await ask(bosses, '1', 'go');
    for (const id of [1, 2, 3])
      expect((await load(jobs, String(id))).context).toEqual(inputOf(id).order);
  });
});
