/** Builds machines at random from XState's actions, kinds of logic and ways to spawn, and the values that they keep. */
import type { SeededRandom } from '../../packages/simulator/src/seeded-random.ts';
import {
  assign,
  cancel,
  createMachine,
  enqueueActions,
  forwardTo,
  raise,
  sendParent,
  sendTo,
  spawnChild,
} from 'xstate';
import {
  fromCallback,
  fromEventObservable,
  fromObservable,
  fromPromise,
  fromTransition,
} from 'xstate';
import type { AnyActorRef, AnyEventObject, AnyStateMachine } from 'xstate';

export const EVENTS = ['a', 'b', 'c', 'd', 'e'];
const SLOTS = ['x', 'y', 'z'] as const;
const DELAYS_MS = [10, 20, 50];

/** What a machine does to the world, and how the world answers. */
export interface Outside {
  readonly log: string[];
  /** By the number in their input: the promises and observables that run. */
  readonly calls: Map<number, (isGood: boolean) => void>;
}

interface Context extends Record<(typeof SLOTS)[number], unknown> {
  readonly serial: number;
  readonly refs: readonly AnyActorRef[];
}

interface Args {
  readonly context: Context;
  readonly event: AnyEventObject;
  readonly self: AnyActorRef;
}

type Config = Record<string, unknown>;

/** Returns a function, because each actor needs objects of its own. */
export function randomValue(random: SeededRandom, depth = 0): () => unknown {
  if (depth >= 2 || random.happens(0.3)) {
    const leaves: (() => unknown)[] = [
      ...[undefined, undefined, null, true, 0, -0, NaN, -Infinity, 7n, '', '$odradek'].map(
        (it) => () => it,
      ),
      () => new Date(5),
      () => Object.assign(new RangeError('far', { cause: new Error('near') }), { code: 7 }),
    ];
    return random.pick(leaves);
  }
  const [a, b] = [randomValue(random, depth + 1), randomValue(random, depth + 1)];
  return random.pick<() => unknown>([
    () => ({ a: a(), b: b() }),
    () => [a(), b()],
    () => new Map([[a(), b()]]),
    () => new Set([a(), b()]),
    () => ({ $odradek: a(), value: b() }),
    () => Object.assign(Object.create(null) as object, { a: a() }),
    () => Object.assign([], { 1: a(), index: b() }),
    () => Object.fromEntries([['__proto__', a()]]),
  ]);
}

function actorsOf({ calls }: Outside): Config {
  type Input = { readonly serial: number; readonly replyTo: AnyActorRef };
  const observable = (input: Input, value: unknown) => ({
    subscribe(observer: { next(value: unknown): void; complete(): void }) {
      calls.set(input.serial, (isGood) =>
        isGood ? observer.next(value) : calls.delete(input.serial) && observer.complete(),
      );
      return { unsubscribe: () => calls.delete(input.serial) };
    },
  });
  return {
    worker: createMachine({
      context: ({ input }) => ({ ...(input as Input), done: 0 }),
      initial: 'idle',
      output: ({ context }) => ({ done: context.done, left: undefined }),
      on: { quit: '.over', worked: { actions: sendParent({ type: 'worked' }) } },
      states: {
        idle: { on: { work: 'busy' } },
        busy: {
          entry: assign({ done: ({ context }) => context.done + 1 }),
          exit: sendTo(
            ({ context }) => context.replyTo,
            ({ self }) => ({ type: 'worked', from: self }),
          ),
          on: { work: 'idle' },
          after: { 15: 'idle' },
        },
        over: { type: 'final' },
      },
    }),
    counter: fromTransition(
      (it: object, { type }) => ({ ...it, last: type }),
      ({ input }) => ({ last: '', input }),
    ),
    // A callback starts only after its step is stored, so it gets 'ping' in steps of their own.
    echo: fromCallback<AnyEventObject, Input>(({ input, receive }) =>
      receive(({ type }) => type === 'ping' && input.replyTo.send({ type: 'worked' })),
    ),
    promise: fromPromise<unknown, Input>(
      ({ input, signal }) =>
        new Promise((resolve, reject) => {
          signal.addEventListener('abort', () => calls.delete(input.serial));
          calls.set(input.serial, (isGood) => {
            calls.delete(input.serial);
            if (isGood) resolve([input.serial, undefined]);
            else reject(new TypeError('declined'));
          });
        }),
    ),
    values: fromObservable<unknown, Input>(({ input }) => observable(input, input.serial) as never),
    events: fromEventObservable<AnyEventObject, Input>(
      ({ input }) => observable(input, { type: 'worked' }) as never,
    ),
  };
}

const LOGIC = ['worker', 'worker', 'counter', 'echo', 'promise', 'values', 'events'];

export function randomMachine(random: SeededRandom, outside: Outside): AnyStateMachine {
  const actors = actorsOf(outside);
  const count = assign({ serial: ({ context }) => (context as Context).serial + 1 });
  const refAt = (): ((context: Context) => AnyActorRef | undefined) => {
    const at = random.below(5);
    return ({ refs }) => refs[at % refs.length];
  };
  const inputOf = (): ((args: Args) => unknown) => {
    const sibling = random.happens(0.4) ? refAt() : undefined;
    return ({ context, self }) => ({ serial: context.serial, replyTo: sibling?.(context) ?? self });
  };
  const withRef = (act: (ref: AnyActorRef, enqueue: never) => void): unknown => {
    const find = refAt();
    return enqueueActions(({ context, enqueue }) => {
      const ref = find(context as Context);
      if (ref !== undefined) act(ref, enqueue as never);
    });
  };
  type Enqueue = Record<'sendTo' | 'stopChild', (...args: unknown[]) => void>;
  const put = (make: (args: Args) => unknown): unknown =>
    assign({ [random.pick(SLOTS)]: make } as never);
  const spawned = (): unknown => {
    const [src, input] = [random.pick(LOGIC), inputOf()];
    const [id, isInline, syncSnapshot] = [
      random.happens(0.5) ? 'twin' : undefined,
      random.happens(0.2),
      random.happens(0.2),
    ];
    return assign(({ spawn, ...rest }) => {
      const args = rest as unknown as Args;
      const options = { id, syncSnapshot, input: input(args) };
      const ref: unknown = spawn((isInline ? actors[src] : src) as never, options as never);
      return { refs: [...args.context.refs, ref].slice(-5) };
    });
  };
  const actionKinds: (() => unknown)[] = [
    () => put(randomValue(random)),
    () => put(randomValue(random)),
    () => put(({ event }) => event['value'] ?? event['from'] ?? event['output'] ?? event['error']),
    () =>
      put(({ context }) => ({ alias: context.x, list: [context.y, context.x].filter(isSmall) })),
    () => put(({ context, self }) => new Map([[self, new Set(context.refs)]])),
    () => [count, spawned()],
    () => [count, spawned()],
    () => [count, spawnChild(random.pick(LOGIC), { input: inputOf() as never })],
    () => {
      const input = inputOf();
      return [
        count,
        enqueueActions(({ system, enqueue }) => {
          const known = system.get('named') as AnyActorRef | undefined;
          if (known === undefined)
            enqueue.spawnChild('worker', { id: 'named', systemId: 'named', input } as never);
          else enqueue(forwardTo(known));
        }),
      ];
    },
    ...['work', 'work', 'quit'].map((type) => () => {
      const options = random.happens(0.3) ? { delay: random.pick(DELAYS_MS) } : {};
      return withRef((ref, enqueue: Enqueue) => enqueue.sendTo(ref, { type }, options));
    }),
    () => withRef((ref, enqueue: Enqueue) => enqueue.stopChild(ref)),
    () => {
      const [type, value, id] = [
        random.pick(EVENTS),
        randomValue(random),
        random.pick(['one', 'two']),
      ];
      return [
        cancel(id),
        raise(({ self }) => ({ type, value: [value(), self] }), {
          id,
          delay: random.pick(DELAYS_MS),
        }),
      ];
    },
    () => cancel(random.pick(['one', 'two'])),
    () => raise({ type: 'noted' }),
  ];
  const actions = (): unknown[] =>
    Array.from({ length: random.below(4) }, () => random.pick(actionKinds)()).flat();
  const guards: ((args: Args) => boolean)[] = [
    () => true,
    () => true,
    ({ context }) => Object.values(context.x ?? {}).every(Boolean),
    ({ context }) => (context.y as { alias?: unknown } | undefined)?.alias !== context.x,
    ({ context }) => context.refs.every((ref) => ref.getSnapshot().status !== 'done'),
  ];
  const note = ({ event }: Args): void =>
    void outside.log.push(event.type.replace(/^(xstate\.(snapshot|\w+\.actor)).*/, '$1'));
  const targets: string[] = [];
  // From within its parent, XState enters a history state without leaving the others.
  const targetsOf = (id: string): string[] =>
    targets.filter(
      (it) => !it.endsWith('h') || (!id.startsWith(it.slice(0, -1)) && !it.startsWith(id)),
    );
  const transition = (id: string): Config => ({
    target: random.happens(0.6) ? `#${random.pick(targetsOf(id))}` : undefined,
    guard: random.pick(guards),
    reenter: random.happens(0.2),
    actions: [note, ...actions()],
  });
  /** The transitions come second, when all targets are known. */
  const stateOf = (id: string, depth: number): (() => Config) => {
    targets.push(id);
    const keys = depth < 2 && (depth === 0 || random.happens(0.4)) ? ['p', 'q', 'r'] : [];
    const inner = keys.map((key) => [key, stateOf(id + key, depth + 1)] as const);
    const isParallel = keys.length > 0 && random.happens(0.3);
    const hasHistory = keys.length > 0 && depth > 0 && !isParallel;
    if (hasHistory) targets.push(`${id}h`);
    return () => ({
      id,
      ...(isParallel ? { type: 'parallel' } : keys.length > 0 && { initial: 'p' }),
      states: {
        ...Object.fromEntries(inner.map(([key, make]) => [key, make()])),
        ...(hasHistory && {
          h: { id: `${id}h`, type: 'history', history: random.pick(['deep', 'shallow']) },
        }),
      },
      entry: [...actions(), count],
      on: Object.fromEntries(
        EVENTS.filter(() => random.happens(0.5)).map((type) => [
          type,
          [transition(id), transition(id)],
        ]),
      ),
      after: random.happens(0.3) ? { [random.pick(DELAYS_MS)]: transition(id) } : {},
      invoke: random.happens(0.4)
        ? {
            id: `in-${id}`,
            src: random.pick(LOGIC),
            input: inputOf(),
            onDone: transition(id),
            onError: { ...transition(id), guard: undefined },
          }
        : [],
    });
  };
  const main = stateOf('s', 0)();
  const config = {
    context: () => ({ serial: 0, refs: [], x: undefined, y: null, z: 0 }),
    initial: 'main',
    states: { main },
    on: {
      ping: { actions: withRef((ref, enqueue: Enqueue) => enqueue.sendTo(ref, { type: 'ping' })) },
      worked: { actions: [note, put(({ event }) => event['from'])] },
      '*': { actions: note },
    },
  };
  return createMachine(config as never, { actors } as never);
}

/** Keeps a value that takes in its earlier self from doubling in each step. */
const isSmall = (value: unknown): boolean =>
  (value as { alias?: unknown } | undefined)?.alias === undefined;
