/** Turns a stored state into an XState actor that is not started. */
import { createActor, type AnyActor, type AnyActorRef } from 'xstate';
import type { Durable } from '../kind.ts';
import { ActorError } from '../errors.ts';
import { roomOf, type Creation } from '../records/address.ts';
import { revived } from '../records/json.ts';
import type { MachineState, SavedSnapshot } from '../records/stored-actor.ts';
import { inspectorOf, type Inspect } from './inspection.ts';
import { Links } from './links.ts';
import { withAddress } from './outlet.ts';
import { childrenOf } from './tree.ts';

export type { Inspect };

export const versionOf = (kind: Durable): number => kind.options.version ?? 1;

/** Takes over the objects of parsed JSON. */
export const revivedState = (json: MachineState): MachineState =>
  revived(json, json.same) as MachineState;

/** Without a state, the actor is new. It takes over the objects of the state. Throws if the state does not fit. */
export function restore(
  kind: Durable,
  id: string,
  state: MachineState | null,
  inspect?: Inspect,
  creation?: Creation,
): AnyActor {
  const snapshot = state === null ? undefined : migrated(kind, state);
  const links = state?.hasRefs && new Links({ ...state, snapshot: snapshot! });
  const room = roomOf({ kind: kind.name, id });
  const logic = snapshot ? kind.machine : withAddress(kind.machine, kind.ref(id));
  const actor: AnyActor = createActor(logic, {
    id: room,
    input: creation?.input === undefined ? defaultInput(kind, id) : creation.input,
    ...(snapshot && { snapshot: snapshot as never }),
    ...(inspect && { inspect: inspectorOf(room, inspect) }),
  });
  check(actor, snapshot);
  links?.resolve(actor);
  return actor;
}

const defaultInput = ({ options }: Durable, id: string): unknown =>
  options.input === undefined ? { id } : options.input(id);

export function migrated(kind: Durable, { version, snapshot }: MachineState): SavedSnapshot {
  if (version >= versionOf(kind)) return snapshot;
  const { migrate } = kind.options;
  if (migrate === undefined)
    throw new ActorError(
      `the snapshot has version ${version}, and ${kind.name} has no \`migrate\``,
    );
  const result = migrate(snapshot, version) as Partial<SavedSnapshot> | undefined;
  if (result?.value === undefined || result.children === undefined)
    throw new ActorError(`\`migrate\` of ${kind.name} must return a whole snapshot`);
  return result as SavedSnapshot;
}

/** XState keeps the error in the snapshot, and leaves out a child whose logic it does not find. */
function check(actor: AnyActorRef, saved: Partial<SavedSnapshot> | undefined): void {
  const { status, error } = actor.getSnapshot() as { status: string; error: unknown };
  if (status === 'error' && (saved === undefined || saved.status === 'active')) throw error;
  for (const [key, { snapshot, src, id }] of Object.entries(saved?.children ?? {})) {
    const child = childrenOf(actor)[key];
    if (child === undefined) throw new ActorError(`the machine has no actor ${src} any more`);
    if (id !== undefined) child.id = id;
    check(child, snapshot as SavedSnapshot);
  }
}
