/**
 * XState starts an `after` or an `invoke` only as its state is entered. A deployment can give one to an actor that is in the
 * state already. This finds those, and tells them from the ones that have had their run.
 */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateNode } from 'xstate';
import { ActorError } from '../errors.ts';
import { RECENT_MAX, type Begun, type RecentEvent } from '../records/stored-actor.ts';
import { nameOf } from './persist.ts';
import { AFTER, heirAt, isIn, type Heir, type Outline } from './timer-succession.ts';
import { childrenOf, isMachine, type InnerActor } from './tree.ts';

export type After = AnyStateNode['after'][number];
export type Invoke = AnyStateNode['invoke'][number];

/** The `src` of an `invoke` whose logic has no name. It goes on with a position and the id of the state. */
const INLINE = 'xstate.invoke.';
/** The id of an `invoke` that has none. */
const DEFAULT_ID = /^\d+\./;

/** What is known of an actor before this load. */
export interface Past {
  /** Undefined if an earlier release has stored it. */
  readonly begun: Omit<Begun, 'path'> | undefined;
  /** Undefined without a migration. */
  readonly former: Outline | undefined;
  /** Of the durable actor. */
  readonly recent: readonly RecentEvent[];
}

/** The event of an `after` or the id of an `invoke` that does not run. */
export interface Missing {
  readonly name: string;
  /** It may have had its run. */
  readonly isDoubtful: boolean;
}

/** Of the root and all its descendants. */
export function pastsOf(
  root: Heir,
  begun: readonly Begun[] | undefined,
  recent: readonly RecentEvent[],
): ReadonlyMap<AnyActorRef, Past> {
  const stored = new Map(begun?.map((it) => [heirAt(root, it.path)?.actor, it]));
  const pasts = new Map<AnyActorRef, Past>();
  const visit = (heir: Heir): void => {
    const { actor, former } = heir;
    pasts.set(actor, { begun: begun && (stored.get(actor) ?? {}), former, recent });
    for (const key of [...(former?.children.keys() ?? []), ...Object.keys(childrenOf(actor))]) {
      const child = heirAt(heir, [key]);
      if (child !== undefined && !pasts.has(child.actor)) visit(child);
    }
  };
  visit(root);
  return pasts;
}

const NONE: readonly AnyStateNode[] = [];

export const statesOf = (actor: AnyActorRef): readonly AnyStateNode[] => {
  const { logic, _snapshot: snapshot } = actor as InnerActor;
  const isActive = isMachine(logic) && snapshot.status === 'active';
  return isActive ? (snapshot as unknown as AnyMachineSnapshot)._nodes : NONE;
};

/** One for each delay of a state: the last of its transitions. */
export const aftersOf = (actor: AnyActorRef): After[] => [
  ...new Map(
    statesOf(actor).flatMap(({ after }) => after.map((it) => [it.eventType, it])),
  ).values(),
];

const isNew = ({ path }: AnyStateNode, { former }: Past): boolean =>
  former?.value !== undefined && !isIn(former.value, path);

/** The event of an `after` ends with the id of its state. That is its path, or a name that a deployment may have changed. */
const mayBeOf = (type: string, state: AnyStateNode, past: Past): boolean =>
  isNew(state, past) ||
  type.endsWith(`.${state.id}`) ||
  type.endsWith(`.${state.path.join('.')}`) ||
  type.slice(AFTER.length).split('.').length === 2;

/** Such an `after` cannot have passed in a state that is active. */
const alwaysLeaves = ({ source, delay, guard, target = [] }: After): boolean =>
  typeof delay === 'number' &&
  delay !== Infinity &&
  guard === undefined &&
  target.length > 0 &&
  source.after.every(
    (it) =>
      it.delay !== delay ||
      (it.reenter && it.target !== undefined) ||
      it.target?.some(({ path }) => source.path.some((key, at) => path[at] !== key)),
  );

/** The events of the `after`s that have fired, also where a state has been renamed since. */
export function passedOf(actor: AnyActorRef, past: Past): ReadonlySet<string> {
  const passed = new Set(past.begun?.passed);
  if (passed.size === 0) return passed;
  const afters = aftersOf(actor);
  for (const type of lostOf(actor, past)) {
    const heir = afters.find(
      (it) =>
        !passed.has(it.eventType) &&
        !alwaysLeaves(it) &&
        type.startsWith(`${AFTER}${String(it.delay)}.`) &&
        mayBeOf(type, it.source, past),
    );
    if (heir === undefined) continue;
    passed.delete(type);
    passed.add(heir.eventType);
  }
  return passed;
}

/** Those of the passed `after`s that the machine no longer has, in any state. */
function lostOf(actor: AnyActorRef, { begun }: Past): string[] {
  const has = (state: AnyStateNode, type: string): boolean =>
    state.after.some(({ eventType }) => eventType === type) ||
    Object.values(state.states).some((it) => has(it, type));
  const [active] = statesOf(actor);
  return active ? (begun?.passed ?? []).filter((it) => !has(active.machine.root, it)) : [];
}

/** `running` has the events of the actor's timers. */
export function missingAfters(
  actor: AnyActorRef,
  past: Past,
  running: (type: string) => boolean,
): Missing[] {
  const idle = aftersOf(actor).filter(({ eventType }) => !running(eventType));
  if (idle.length === 0) return [];
  const passed = passedOf(actor, past);
  const lost = lostOf(actor, past).filter((it) => passed.has(it));
  return idle.flatMap((after) => {
    const { eventType: name } = after;
    if (passed.has(name) || (!past.begun && past.recent.some(({ type }) => type === name)))
      return [];
    const mayHavePassed = past.begun
      ? lost.some((it) => mayBeOf(it, after.source, past))
      : !isRuledOut(after, past.recent);
    return { name, isDoubtful: mayHavePassed && !alwaysLeaves(after) };
  });
}

/** Whether the last events are all that the actor has had, and none is a timer. A named delay may have been endless. */
const isRuledOut = ({ delay }: After, recent: readonly RecentEvent[]): boolean =>
  typeof delay === 'number' &&
  recent.length < RECENT_MAX &&
  !recent.some(({ type }) => type.startsWith(AFTER));

/** Gives each child the id that its `invoke` has now. Throws if it is not clear which one that is. */
export function attachChildren(actor: AnyActorRef, past: Past): Missing[] {
  const invokes = statesOf(actor).flatMap((state) => state.invoke.map((it) => ({ state, ...it })));
  if (invokes.length === 0) return [];
  const before = childrenOf(actor);
  const invoked = past.begun?.invoked ?? [];
  const open = invokes.filter(({ id, src }) => !before[id] || nameOf(before[id]) !== src);
  const loose = Object.keys(before).filter(
    (key) =>
      (past.begun ? invoked.includes(key) : DEFAULT_ID.test(key)) &&
      !invokes.some((it) => it.id === key && !open.includes(it)),
  );
  const keys = new Map<Invoke, string>();
  for (const invoke of open) {
    const key = keyFor(
      invoke,
      open,
      loose.filter((it) => nameOf(before[it]!) === invoke.src),
    );
    if (key !== undefined) keys.set(invoke, key);
  }
  if (keys.size > 0) rename(actor as InnerActor, keys);

  const children = childrenOf(actor);
  const stopped = invoked.filter((id) => !before[id] && !past.former?.children.has(id));
  const dropped = [...(past.former?.children ?? [])].filter(([key]) => !before[key]);
  return invokes.flatMap((invoke) => {
    const { id: name, src, state, onDone } = invoke;
    const child = children[name];
    if (child !== undefined) {
      // Its result has gone to another `onDone`, or to none.
      const hasMoved = keys.has(invoke) || isNew(state, past);
      const isOver = hasMoved && onDone !== undefined && child._snapshot.status !== 'active';
      return isOver ? { name, isDoubtful: true } : [];
    }
    if (stopped.includes(name) && !isNew(state, past)) return [];
    const isInline = String(src).startsWith(INLINE);
    const isDoubtful =
      (!past.begun && !isNew(state, past)) ||
      (!past.begun && Object.values(children).some((it) => it && nameOf(it) === src)) ||
      stopped.some((id) => id === name || !invokes.some((it) => it.id === id)) ||
      dropped.some(([, it]) => it.src === src || (isInline && it.src?.startsWith(INLINE))) ||
      // Only its position tells it from the others of its state, and that may have changed.
      (isInline && state.invoke.some((it) => children[it.id] && String(it.src).startsWith(INLINE)));
    return { name, isDoubtful };
  });
}

/** `keys` are those of the children that have the logic of the `invoke`, but none of their own. */
function keyFor(invoke: Invoke, open: readonly Invoke[], keys: string[]): string | undefined {
  const rivals = open.filter(({ src }) => src === invoke.src).map(({ id }) => id);
  if (keys.length === 0 || (keys.length === 1 && rivals.length === 1)) return keys[0];
  const [position] = DEFAULT_ID.exec(invoke.id) ?? [];
  const [key, ...others] = keys.filter((it) => position && it.startsWith(position));
  const isAlone =
    others.length === 0 && rivals.filter((it) => it.startsWith(position!)).length === 1;
  if (key !== undefined && isAlone && keys.length === rivals.length) return key;
  throw new ActorError(
    `it is not clear which of its children ${keys.join(', ')} belongs to which \`invoke\` of ${rivals.join(', ')}: rename them in \`migrate\``,
  );
}

function rename(actor: InnerActor, keys: ReadonlyMap<Invoke, string>): void {
  const before = childrenOf(actor);
  const children = { ...before };
  for (const key of keys.values()) delete children[key];
  for (const [{ id }, key] of keys) {
    if (children[id] !== undefined)
      throw new ActorError(
        `its child ${id} has the id of another \`invoke\`: rename it in \`migrate\``,
      );
    children[id] = Object.assign(before[key]!, { id });
  }
  actor._snapshot = { ...actor._snapshot, children };
}
