/** Turns a tree of XState actors into JSON. XState's own persistence would lose all references but those to own children. */
import type { AnyStateMachine } from 'xstate';
import { ActorError } from '../errors.ts';
import { Encoder, placeOf, type Place } from '../records/json.ts';
import type { EndedActor, MachineState, SavedSnapshot } from '../records/stored-actor.ts';
import type { StoredRef, StoredTimer } from '../records/stored-actor.ts';
import { childrenOf, isMachine, type InnerActor, type InnerSnapshot, type Paths } from './tree.ts';

const NOTHING = {};

type Persisted = Pick<MachineState, 'snapshot' | 'timers' | 'ended' | 'hasRefs' | 'same'>;

/** Throws for values that cannot be stored. */
export function persisted(
  root: InnerActor,
  paths: Paths,
  stored: readonly StoredTimer[] | undefined,
): Persisted {
  /** It grows while it is written. */
  const gone = new Map<InnerActor, StoredRef>();
  let hasRefs: true | undefined;
  const refOf = (actor: InnerActor): StoredRef => {
    const path = paths.get(actor);
    if (path !== undefined)
      return {
        xstate$$type: 1,
        id: path.at(-1) ?? '',
        of: actor === root ? null : path.slice(0, -1),
      };
    if (!gone.has(actor)) {
      refOf(actor._parent as InnerActor);
      gone.set(actor, { xstate$$type: 1, id: actor.id, ended: gone.size });
    }
    return gone.get(actor)!;
  };
  const encoder = new Encoder((actor) => {
    if ((actor as InnerActor).system !== root.system)
      return 'it is an actor, but no part of this one: keep its id, or `ref(id)` of a durable one';
    hasRefs = true;
    return refOf(actor as InnerActor);
  });
  const snapshot = snapshotOf(root, encoder, placeOf('snapshot'), true);
  const timers = stored?.map((timer, index) => {
    const at = placeOf(index, placeOf('timers'));
    const to = Array.isArray(timer.to) ? timer.to : encoder.encode(timer.to, 'to', at);
    return { ...timer, to, event: encoder.encode(timer.event, 'event', at) } as StoredTimer;
  });
  const ended: EndedActor[] = [];
  for (const actor of gone.keys()) {
    const at = placeOf('snapshot', placeOf(ended.length, placeOf('ended')));
    const [src, parent] = [nameOf(actor), refOf(actor._parent as InnerActor)];
    ended.push({ id: actor.id, src, parent, snapshot: snapshotOf(actor, encoder, at, false) });
  }
  const same = encoder.same.length > 0 ? encoder.same : undefined;
  return { snapshot, timers, ended: ended.length > 0 ? ended : undefined, hasRefs, same };
}

function snapshotOf(
  actor: InnerActor,
  encoder: Encoder,
  at: Place,
  withChildren: boolean,
): SavedSnapshot {
  const { logic, _snapshot: snapshot } = actor;
  if (!isMachine(logic)) {
    const fields = Object.entries(logic.getPersistedSnapshot(snapshot as never));
    const defined = fields.filter(([, value]) => value !== undefined);
    return Object.fromEntries(
      defined.map(([key, it]) => [key, encoder.encode(it, key, at)]),
    ) as SavedSnapshot;
  }
  const { status, value, context, output, error, historyValue } = snapshot;
  const hasHistory = Object.keys(historyValue ?? NOTHING).length > 0;
  const saved = {
    status,
    value,
    historyValue: hasHistory
      ? encoder.encode(historyOf(logic, snapshot), 'historyValue', at)
      : NOTHING,
    context: encoder.encode(context, 'context', at),
    output: output === undefined ? output : encoder.encode(output, 'output', at),
    error: error === undefined ? error : encoder.encode(error, 'error', at),
    children: NOTHING,
  };
  if (!withChildren) return saved as SavedSnapshot;
  const children = Object.entries(childrenOf(actor)).flatMap(([key, child]) => {
    if (child === undefined) return [];
    const src = nameOf(child);
    if (src === undefined)
      throw new ActorError(
        `the child ${key} cannot be stored: list its logic under \`actors\` in \`setup\`, and spawn it by that name`,
      );
    const inner = placeOf('snapshot', placeOf(key, placeOf('children', at)));
    const { id, systemId, _syncSnapshot: syncSnapshot } = child;
    const known = { src, id: id === key ? undefined : id, systemId, syncSnapshot };
    return [[key, { snapshot: snapshotOf(child, encoder, inner, true), ...known }] as const];
  });
  if (children.length > 0) saved.children = Object.fromEntries(children);
  return saved as SavedSnapshot;
}

function historyOf(machine: AnyStateMachine, snapshot: InnerSnapshot): unknown {
  const bare = { ...snapshot, context: NOTHING, children: NOTHING };
  return (machine.getPersistedSnapshot(bare as never) as unknown as SavedSnapshot)['historyValue'];
}

/** The name by which its parent's machine finds its logic. */
export function nameOf({ src, _parent: parent }: InnerActor): string | undefined {
  if (typeof src === 'string') return src;
  const { logic } = parent as InnerActor;
  if (!isMachine(logic)) return undefined;
  return Object.entries(logic.implementations.actors).find(([, it]) => it === src)?.[0];
}
