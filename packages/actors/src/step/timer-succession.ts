/**
 * Fits stored timers to the machine of a new deployment. A timer names its actor by a path, and the event of an `after`
 * is named by its delay and its state. If a deployment changes one of these, the stored timer would do nothing, and the
 * actor would wait for ever.
 */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateNode, StateValue } from 'xstate';
import { ActorError } from '../errors.ts';
import type { Path, SavedSnapshot, StoredTimer } from '../records/stored-actor.ts';
import { childrenOf, isMachine, type InnerActor } from './tree.ts';

export const AFTER = 'xstate.after.';

type After = AnyStateNode['after'][number];

/** The states and children of an actor before `migrate`, which may change the snapshot in place. */
export interface Outline {
  readonly value: StateValue | undefined;
  readonly src: string | undefined;
  readonly children: ReadonlyMap<string, Outline>;
}

export function outlineOf(snapshot: unknown, src?: string): Outline {
  const { value, children } = (snapshot ?? {}) as Partial<SavedSnapshot>;
  // Only a machine has children, and the `value` of another logic can be anything.
  const isOfMachine = value !== undefined && children !== undefined;
  const all = Object.entries(isOfMachine ? children : {});
  return {
    value: isOfMachine ? (JSON.parse(JSON.stringify(value)) as StateValue) : undefined,
    src,
    children: new Map(all.map(([key, it]) => [key, outlineOf(it.snapshot, it.src)])),
  };
}

export interface Heir {
  readonly actor: AnyActorRef;
  /** Undefined without a migration. */
  readonly former: Outline | undefined;
}

/** The actor that had this path. A child that `migrate` has renamed is the new one with the same logic. */
export function heirAt(root: Heir, path: Path): Heir | undefined {
  let { actor, former } = root;
  for (const key of path) {
    const children = childrenOf(actor);
    const child = children[key] ?? renamed(key, children, former);
    if (child === undefined) return undefined;
    actor = child;
    former = former?.children.get(key);
  }
  return { actor, former };
}

function renamed(
  key: string,
  children: ReturnType<typeof childrenOf>,
  former: Outline | undefined,
): InnerActor | undefined {
  const src = former?.children.get(key)?.src;
  if (former === undefined || src === undefined) return undefined;
  // Several that share their logic are taken to have kept their order.
  const gone = [...former.children].filter(([it, was]) => !children[it] && was.src === src);
  const added = Object.entries(children).filter(
    ([it, child]) => !former.children.has(it) && child?.src === src,
  );
  return added[gone.findIndex(([it]) => it === key)]?.[1];
}

export const isAfter = ({ event }: StoredTimer): boolean => event.type.startsWith(AFTER);

/**
 * Takes the running `after` timers of one actor, the earliest first, and returns what each becomes. One is left out if the
 * machine has no use for it any more. None goes to an `after` that has `passed`. Throws if it is not clear where one belongs.
 */
export function successorsOf(
  timers: readonly StoredTimer[],
  { actor, former }: Heir,
  passed: ReadonlySet<string>,
): ReadonlyMap<StoredTimer, StoredTimer> {
  const successors = new Map<StoredTimer, StoredTimer>();
  if (!isMachine((actor as InnerActor).logic)) return successors;
  const snapshot = actor.getSnapshot() as AnyMachineSnapshot;
  const active = snapshot._nodes.flatMap(({ after }) => after);
  const free = new Map(
    active.filter((it) => !passed.has(it.eventType)).map((it) => [it.eventType, it]),
  );
  const give = (timer: StoredTimer, { eventType: type }: After, dueMs: number): void => {
    free.delete(type);
    successors.set(timer, { ...timer, id: type, event: { type }, dueMs });
  };
  // A state's shorter delays may have passed already, so the latest timer chooses first, and from the end.
  const left = (): StoredTimer[] => timers.filter((it) => !successors.has(it)).toReversed();
  const keepTimes = (fits: (after: After, type: string) => boolean, among?: After[]): void => {
    for (const timer of left()) {
      const after = (among ?? [...free.values()]).findLast((it) => fits(it, timer.event.type));
      if (after !== undefined) give(timer, after, timer.dueMs);
    }
  };
  keepTimes(({ eventType }, type) => eventType === type, active);
  if (successors.size === timers.length) return successors;
  keepTimes(({ source }, type) => type.endsWith(`.${source.id}`));
  keepTimes(({ delay }, type) => type.startsWith(`${AFTER}${String(delay)}.`));
  keepTimes(
    ({ source }, type) => source.path.length > 0 && type.endsWith(`.${source.path.join('.')}`),
  );

  const orphans = left();
  const value = former?.value;
  if (value === undefined || orphans.length === 0 || snapshot.status !== 'active')
    return successors;
  const unstarted = [...free.values()].filter(({ source }) => !isIn(value, source.path));
  const states = new Set(unstarted.map(({ source }) => source.id));
  if (states.size > 1 && unstarted.length > orphans.length)
    throw new ActorError(
      `its timer ${orphans[0]!.event.type} could belong to each of the states ${[...states].join(', ')}: give one of them the \`id\` of the former state`,
    );
  for (const timer of orphans) {
    const after = unstarted.pop();
    if (after !== undefined) give(timer, after, startOf(timer) + delayOf(after, snapshot));
  }
  return successors;
}

export function isIn(value: StateValue | undefined, [key, ...rest]: readonly string[]): boolean {
  if (key === undefined) return true;
  if (typeof value !== 'object') return value === key && rest.length === 0;
  return key in value && isIn(value[key], rest);
}

/** The start of a named delay is not stored. Its end stands in, so that the successor is never early. */
function startOf({ event, dueMs }: StoredTimer): number {
  return dueMs - (Number.parseInt(event.type.slice(AFTER.length), 10) || 0);
}

function delayOf({ delay, eventType: type }: After, snapshot: AnyMachineSnapshot): number {
  const given: unknown =
    typeof delay === 'string' ? snapshot.machine.implementations.delays[delay] : delay;
  const delayMs: unknown =
    typeof given === 'function' ? given({ context: snapshot.context, event: { type } }) : given;
  if (typeof delayMs === 'number' && !Number.isNaN(delayMs)) return delayMs;
  throw new ActorError(
    `the delay of ${type} does not follow from the context: give its state the \`id\` of the former state`,
  );
}
