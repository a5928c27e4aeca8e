/**
 * Starts what `entries.ts` has found missing. Each start is a timer that is due at once. So it is a step, which is stored
 * before its child runs, and which is set aside until a retry if it fails.
 */
import { createActor } from 'xstate';
import type { AnyActorRef, AnyEventObject, AnyMachineSnapshot } from 'xstate';
import { ActorError } from '../errors.ts';
import type { Begun } from '../records/stored-actor.ts';
import { aftersOf, statesOf, type After, type Invoke, type Missing } from './entries.ts';
import { logicOf } from './links.ts';
import type { Timer, Timers } from './timers.ts';
import { childrenOf, type InnerActor, type Paths } from './tree.ts';

const START = 'odradek.start';

export const isStart = (timer: Timer | undefined): boolean => timer?.event.type === START;

const missingOf = ({ event }: Timer): Missing => event as unknown as Missing;

export function planStart(timers: Timers, actor: AnyActorRef, missing: Missing): void {
  if (isPlanned(timers, actor, missing.name)) return;
  const event = { type: START, ...missing };
  timers.add({
    id: undefined,
    source: actor,
    target: actor,
    event,
    dueMs: 0,
    isSetAside: undefined,
  });
}

const isPlanned = (timers: Timers, actor: AnyActorRef, name: string): boolean =>
  timers.some((it) => it.source === actor && isStart(it) && missingOf(it).name === name);

const invokeOf = (actor: AnyActorRef, name: string): Invoke | undefined =>
  statesOf(actor)
    .flatMap(({ invoke }) => invoke)
    .find(({ id }) => id === name);

const afterOf = (actor: AnyActorRef, name: string): After | undefined =>
  aftersOf(actor).find(({ eventType }) => eventType === name);

/** Forgets the starts whose states have been left, or entered again. */
export function dropNeedlessStarts(timers: Timers): void {
  timers.remove((timer) => {
    if (!isStart(timer)) return false;
    const { source } = timer;
    const { name, isDoubtful } = missingOf(timer);
    if (afterOf(source, name)) return timers.runs(source, name);
    return !invokeOf(source, name) || (!isDoubtful && childrenOf(source)[name] !== undefined);
  });
}

export function begunOf(paths: Paths, timers: Timers): Begun[] {
  const all: Begun[] = [];
  for (const [actor, path] of paths) {
    let passed: string[] | undefined;
    let invoked: string[] | undefined;
    for (const { after, invoke } of statesOf(actor)) {
      for (const { eventType: type } of after) {
        const isOpen = timers.runs(actor, type) || isPlanned(timers, actor, type);
        if (!isOpen && !passed?.includes(type)) (passed ??= []).push(type);
      }
      for (const { id } of invoke) if (!isPlanned(timers, actor, id)) (invoked ??= []).push(id);
    }
    if (passed ?? invoked) all.push({ path, passed, invoked });
  }
  return all;
}

/** Within a step. Returns what the app has to be told, if it does not start. */
export function start(timer: Timer): string | undefined {
  const actor = timer.source as InnerActor;
  const { name, isDoubtful } = missingOf(timer);
  const after = afterOf(actor, name);
  const subject = after
    ? `the \`after\` ${String(after.delay)} of the state ${after.source.id}`
    : `the \`invoke\` ${name}`;
  if (isDoubtful)
    return `${subject} is not running, and is not started because it may have run already: if it has not, send an event that enters its state again`;
  const { context, machine } = actor.getSnapshot() as AnyMachineSnapshot;
  const resolve = (given: unknown): unknown =>
    typeof given === 'function'
      ? given({ context, event: unknownEvent(subject), self: actor, system: actor.system })
      : given;
  if (after === undefined) return void startChild(actor, invokeOf(actor, name)!, resolve);
  const { delay } = after;
  const delayMs = resolve(
    typeof delay === 'string' ? machine.implementations.delays[delay] : delay,
  );
  if (typeof delayMs !== 'number' || Number.isNaN(delayMs))
    throw new ActorError(`${subject} cannot start: its delay is no number`);
  return void actor.system.scheduler.schedule(actor, actor, { type: name }, delayMs, name);
}

function startChild(
  parent: InnerActor,
  { id, src, systemId, input, onSnapshot }: Invoke,
  resolve: (given: unknown) => unknown,
): void {
  const logic = logicOf(parent, src as string);
  if (logic === undefined) throw new ActorError(`the machine has no actor ${String(src)}`);
  const options = { id, src, parent, systemId, input: resolve(input), syncSnapshot: !!onSnapshot };
  const child = createActor(logic, options as never);
  parent._snapshot = { ...parent._snapshot, children: { ...childrenOf(parent), [id]: child } };
  child.start();
}

/** Stands for the event that has entered a state. A child must not run with `undefined` in place of its fields. */
function unknownEvent(subject: string): AnyEventObject {
  const refuse = (): never => {
    throw new ActorError(
      `${subject} cannot start in an actor that is in its state already, because it reads the event: let it read the context, and retry`,
    );
  };
  return new Proxy({ type: START }, { get: refuse, has: refuse, ownKeys: refuse });
}
