/** Turns the stored references to actors back into actors. XState does so only for a machine's own children. */
import { createActor, createEmptyActor } from 'xstate';
import type { AnyActorLogic, AnyActorRef } from 'xstate';
import { Reference } from '../records/address.ts';
import { ACTOR_MARK } from '../records/json.ts';
import type { EndedActor, MachineState, StoredRef } from '../records/stored-actor.ts';
import { actorAt, isMachine, pathsOf, type InnerActor } from './tree.ts';

/** The fields of a snapshot that can have an app's values. */
const isValue = (field: string): boolean =>
  !['children', 'machine', '_nodes', 'historyValue', 'tags', '_subscription'].includes(field);

/** XState leaves it alone, unlike a `StoredRef`. */
class Link {
  readonly #ref: StoredRef;

  constructor(ref: StoredRef) {
    this.#ref = ref;
  }

  get ref(): StoredRef {
    return this.#ref;
  }
}

export class Links {
  readonly #state: MachineState;

  /** Call it before XState restores the snapshot. */
  constructor(state: MachineState) {
    this.#state = state;
    const hide = replacer((it) =>
      ACTOR_MARK in it && ('of' in it || 'ended' in it) ? new Link(it as StoredRef) : it,
    );
    hide([state.snapshot, state.timers, state.ended?.map(({ snapshot }) => snapshot)]);
  }

  resolve(root: AnyActorRef): void {
    const ended: InnerActor[] = [];
    const find = ({ id, of, ended: at }: StoredRef): AnyActorRef | undefined =>
      at !== undefined ? ended[at] : of ? actorAt(root, [...of, id]) : root;
    for (const each of this.#state.ended ?? [])
      ended.push(endedActor(each, (find(each.parent) ?? root) as InnerActor));
    const link = replacer((it) => (it instanceof Link ? find(it.ref) : it));
    for (const { _snapshot: snapshot } of [...pathsOf(root).keys(), ...ended])
      for (const [field, value] of Object.entries(snapshot))
        if (isValue(field)) Object.assign(snapshot, { [field]: link(value) });
    link(this.#state.timers);
  }
}

/** If a deployment has removed its logic or its state, it is still an actor with its last values. */
function endedActor({ id, src, snapshot }: EndedActor, parent: InnerActor): InnerActor {
  const create = (logic: AnyActorLogic): InnerActor =>
    createActor(logic, { id, parent, src: src!, snapshot: snapshot as never }) as never;
  const logic = logicOf(parent, src);
  let actor = logic && create(logic);
  if (actor?._snapshot.status !== (snapshot as { status: string }).status)
    actor = create((createEmptyActor() as InnerActor).logic);
  actor._stop();
  return actor;
}

export function logicOf({ logic }: InnerActor, src = ''): AnyActorLogic | undefined {
  if (!isMachine(logic)) return undefined;
  const [, index, state] = /^xstate\.invoke\.(\d+)\.(.*)/.exec(src) ?? [];
  if (state === undefined) return logic.implementations.actors[src] as AnyActorLogic | undefined;
  const { idMap } = logic as unknown as { idMap: Map<string, { config: { invoke?: unknown } }> };
  const invoked = [idMap.get(state)?.config.invoke].flat()[Number(index)];
  const found = (invoked as { src?: AnyActorLogic | string } | undefined)?.src;
  return typeof found === 'string' ? undefined : found;
}

/** Returns a function that replaces objects within data, in place. */
function replacer(replace: (value: object) => unknown): (value: unknown) => unknown {
  const seen = new Set<object>();
  const visit = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null || seen.has(value)) return value;
    const other = replace(value);
    if (other !== value) return other;
    seen.add(value);
    if (value instanceof Reference) visit(value.creation);
    else if (value instanceof Map) {
      const entries = [...value];
      value.clear();
      for (const [key, item] of entries) value.set(visit(key), visit(item));
    } else if (value instanceof Set) {
      const items = [...value];
      value.clear();
      for (const item of items) value.add(visit(item));
    } else if (!('_processingStatus' in value))
      for (const [key, item] of Object.entries(value)) {
        const next = visit(item);
        if (!Object.is(next, item)) (value as Record<string, unknown>)[key] = next;
      }
    return value;
  };
  return visit;
}
