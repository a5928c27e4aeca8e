/** Runs a random machine twice: with `createActor`, and as a durable actor that is loaded anew after each step. */
import { SeededRandom } from '../../packages/simulator/src/seeded-random.ts';
import { Actor, createActor, type AnyEventObject, type AnyMachineSnapshot } from 'xstate';
import { durable } from '../../packages/actors/src/durable.ts';
import { restored } from '../../packages/actors/src/handle/snapshots.ts';
import { parse, stringify } from '../../packages/actors/src/records/json.ts';
import type { Input, Signal } from '../../packages/actors/src/step/live-actor.ts';
import { Resident } from '../../packages/actors/src/step/resident.ts';
import { EVENTS, randomMachine, randomValue, type Outside } from './random-machines.ts';

const MOVES = 25;

interface Side {
  readonly outside: Outside;
  send(event: AnyEventObject): void;
  advance(ms: number): void;
  /** Takes what promises and observables have sent. */
  settle(): void;
  snapshot(): AnyMachineSnapshot;
}

function plainSide(seed: number): Side {
  const outside: Outside = { log: [], calls: new Map() };
  // XState's simulated clock gives a timer that another one has started the wrong time.
  const timers = new Set<{ dueMs: number; run(): void }>();
  let nowMs = 0;
  const clock = {
    setTimeout: (run: () => void, ms: number) => [...timers.add({ dueMs: nowMs + ms, run })].at(-1),
    clearTimeout: (timer: never) => void timers.delete(timer),
  };
  const actor = createActor(randomMachine(new SeededRandom(seed, 'machine'), outside), { clock });
  actor.start();
  return {
    outside,
    send: (event) => actor.send(event),
    advance(ms) {
      for (const untilMs = nowMs + ms; ;) {
        const [next] = [...timers].sort((a, b) => a.dueMs - b.dueMs);
        nowMs = Math.min(untilMs, next?.dueMs ?? Infinity);
        if (next === undefined || next.dueMs > untilMs) return;
        timers.delete(next);
        next.run();
      }
    },
    settle() {},
    snapshot: () => actor.getSnapshot() as AnyMachineSnapshot,
  };
}

function durableSide(seed: number): Side {
  const outside: Outside = { log: [], calls: new Map() };
  const kind = durable('random', randomMachine(new SeededRandom(seed, 'machine'), outside));
  const signals: Signal[] = [];
  const surroundings = {
    kind,
    inspect: undefined,
    gate: { hostId: 'host', enter: () => true, leave() {} },
    onSignal: (signal: Signal) => void signals.push(signal),
    report(error: unknown) {
      throw error;
    },
  };
  let actor = Object.assign(new Resident(surroundings, '1', undefined), {
    born: 'born',
  }) as Resident;
  let nowMs = 0;
  const startEffects = (): void => {
    for (const effect of actor.awaken().effects.all()) effect.admit('1', nowMs);
    actor.live!.startEffects();
  };
  const step = (input: Input): void => {
    actor.awaken().step(input, ++actor.step, nowMs);
    actor.accept(actor.save());
    startEffects();
  };
  const settle = (): void => {
    for (let signal; (signal = signals.shift());) step({ cause: 'effect', signal });
    const { record } = actor;
    actor.sleep();
    actor = new Resident(surroundings, '1', record);
    startEffects();
  };
  step({ cause: 'event', event: undefined });
  return {
    outside,
    send: (event) => step({ cause: 'event', event: parse(stringify(event)) as AnyEventObject }),
    advance(ms) {
      const untilMs = nowMs + ms;
      for (let timer; (timer = actor.live!.timers.next) && timer.dueMs <= untilMs; settle()) {
        nowMs = timer.dueMs;
        step({ cause: 'timer', timer });
      }
      nowMs = untilMs;
    },
    settle,
    snapshot: () => restored(kind, '1', actor.record).snapshot,
  };
}

/** All that a machine can find out about a value, also which objects are the same. */
function described(value: unknown, seen: Map<unknown, number>): unknown {
  if (typeof value !== 'object' || value === null)
    return Object.is(value, -0) ? '-0' : `${typeof value} ${String(value)}`;
  if (seen.has(value)) return `object ${seen.get(value)}`;
  seen.set(value, seen.size);
  const all = (parts: readonly unknown[]): unknown[] => parts.map((it) => described(it, seen));
  if (value instanceof Actor) {
    const {
      status,
      value: state,
      context,
      output,
    } = value.getSnapshot() as Record<string, unknown>;
    return ['actor', status, state, ...all([context, output])];
  }
  const fields = all(Object.entries(value).flat());
  if (value instanceof Map || value instanceof Set)
    return [value.constructor.name, all([...value.entries()].flat())];
  if (value instanceof Error)
    return [value.constructor.name, value.message, all([value.cause]), fields];
  if (value instanceof Date) return value.toISOString();
  return [Array.isArray(value) ? value.length : Object.getPrototypeOf(value) === null, fields];
}

function viewOf(side: Side): string {
  const { status, value, context, historyValue, children } = side.snapshot();
  const history = Object.values(historyValue).map((states) => states.map(({ id }) => id));
  const invoked = Object.entries(children)
    .filter(([id]) => /^in-\w+$/.test(id))
    .sort(([a], [b]) => (a < b ? -1 : 1));
  const { log, calls } = side.outside;
  const running = [...calls.keys()].sort((a, b) => a - b);
  return JSON.stringify([
    status,
    value,
    history,
    running,
    log.splice(0).sort(),
    described([context, invoked], new Map()),
  ]);
}

/** Resolves with the first difference, or with undefined. */
export async function compareWithXState(seed: number): Promise<string | undefined> {
  const random = new SeededRandom(seed, 'moves');
  const sides = [plainSide(seed), durableSide(seed)];
  const moves: string[] = [];
  for (let count = 0; count < MOVES; count++) {
    const [type, value, ms] = [
      random.pick([...EVENTS, 'ping']),
      randomValue(random),
      random.pick([10, 25]),
    ];
    const calls = [...sides[0]!.outside.calls.keys()];
    const call = calls.length > 0 && random.happens(0.25) ? random.pick(calls) : undefined;
    const [isGood, isTime] = [random.happens(0.7), random.happens(0.25)];
    moves.push(call === undefined ? (isTime ? `${ms} ms` : type) : `call ${call} ${isGood}`);
    for (const side of sides) {
      if (call !== undefined) side.outside.calls.get(call)?.(isGood);
      else if (isTime) side.advance(ms);
      else side.send({ type, value: value() });
      await Promise.resolve();
      side.settle();
    }
    const [expected, actual] = sides.map(viewOf) as [string, string];
    if (expected === actual) continue;
    let at = 0;
    while (expected[at] === actual[at]) at++;
    const near = (text: string): string => text.slice(Math.max(0, at - 150), at + 150);
    return `seed ${seed}, after ${moves.join(', ')}:\ncreateActor: ${near(expected)}\ndurable:     ${near(actual)}`;
  }
  return undefined;
}
