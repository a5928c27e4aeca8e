/** Turns a stored actor into a snapshot of its machine. Nothing is started, and no action runs. */
import { asError } from '@odradek/client/client-errors';
import { createEmptyActor } from 'xstate';
import type { AnyActorScope, AnyEventObject, AnyMachineSnapshot } from 'xstate';
import { ActorError } from '../errors.ts';
import type { Durable } from '../kind.ts';
import { durableRef } from '../records/address.ts';
import type { StoredActor } from '../records/stored-actor.ts';
import { OUTLET, type Outlet } from '../step/outlet.ts';
import { restore, revivedState } from '../step/restore.ts';

export interface Restored {
  readonly stored: StoredActor | undefined;
  readonly snapshot: AnyMachineSnapshot;
  /** Why this machine cannot restore the snapshot. It then has the stored value and context, but takes no event. */
  readonly misfit?: Error;
}

export function restored(kind: Durable, id: string, record: string | undefined): Restored {
  const stored = record === undefined ? undefined : (JSON.parse(record) as StoredActor);
  const json = stored?.state ?? null;
  try {
    if (stored?.problem !== undefined) throw new ActorError(stored.problem);
    const actor = restore(kind, id, json && revivedState(json));
    return { stored, snapshot: actor.getSnapshot() as AnyMachineSnapshot };
  } catch (error) {
    const initial = kind.machine.resolveState({ value: {}, context: {} }) as AnyMachineSnapshot;
    // A machine that needs an input has no context before its actor is created.
    if (json === null) return { stored, snapshot: initial };
    const { snapshot } = revivedState((JSON.parse(record!) as StoredActor).state!);
    const { status, value, context, output } = snapshot;
    const inert = { _nodes: [], tags: new Set(), can: () => false };
    const foreign = { ...initial, ...inert, status, value, context, output } as AnyMachineSnapshot;
    return { stored, snapshot: foreign, misfit: asError(error) };
  }
}

const ignore = (): void => {};

export function predicted(
  { name, machine }: Durable,
  id: string,
  snapshot: AnyMachineSnapshot,
  event: AnyEventObject,
): AnyMachineSnapshot {
  if (snapshot.status !== 'active') return snapshot;
  try {
    // As XState's `transition`, but `addressOf(self)` works.
    const self = Object.assign(createEmptyActor(), { getSnapshot: () => snapshot });
    const outlet: Outlet = {
      address: durableRef(name, id),
      publish: ignore,
      keyOf: () => '',
      attemptOf: () => 1,
    };
    const system = Object.assign(self.system, { [OUTLET]: outlet });
    const inert = { defer: ignore, logger: ignore, stopChild: ignore, emit: ignore };
    const scope = { ...inert, self, system, id: '', sessionId: '', actionExecutor: ignore };
    return machine.transition(snapshot, event, scope as AnyActorScope) as AnyMachineSnapshot;
  } catch {
    // The host will set the event aside, and report why.
    return snapshot;
  }
}
