/**
 * Each classic group runs the state machine in group.machine.ts as an XState actor. This module creates those actors.
 * To save memory, they all share one definition of the machine and its actions.
 */
import { sharingStates } from '@odradek/ports';
import type { Clock } from '@odradek/ports';
import type { ErrorCode } from '@odradek/protocol';
import { createActor } from 'xstate';
import type { Actor } from 'xstate';
import { groupMachine } from './group.machine.ts';
import type { GroupInput, GroupPhase } from './group.machine.ts';

/**
 * Effects that the state machine triggers and the group executes. They run during a transition, so an effect must not
 * read the phase.
 */
export interface GroupEffects {
  stampStateChange(): void;
  closeJoinPhase(): void;
  announceGeneration(): void;
  storeEmptyGroup(): void;
  storeAssignment(): void;
  deliverAssignments(): void;
  refuseSyncs(errorCode: ErrorCode): void;
  expirePendingSyncs(): void;
  storeReplacement(): void;
  dismissEveryone(errorCode: ErrorCode): void;
}

export type GroupActor = Actor<typeof groupMachine>;

export class GroupActors {
  readonly #clock: Clock;
  readonly #owners = new WeakMap<object, GroupEffects>();
  readonly #logic: typeof groupMachine;

  constructor(clock: Clock) {
    this.#clock = clock;
    // The actions are shared, so each one first looks up the group that belongs to the calling actor.
    const owner = (self: object): GroupEffects => this.#owners.get(self)!;
    this.#logic = sharingStates(groupMachine).provide({
      actions: {
        stampStateChange: ({ self }) => owner(self).stampStateChange(),
        closeJoinPhase: ({ self }) => owner(self).closeJoinPhase(),
        announceGeneration: ({ self }) => owner(self).announceGeneration(),
        storeEmptyGroup: ({ self }) => owner(self).storeEmptyGroup(),
        storeAssignment: ({ self }) => owner(self).storeAssignment(),
        deliverAssignments: ({ self }) => owner(self).deliverAssignments(),
        refuseSyncs: ({ self }, { errorCode }) => owner(self).refuseSyncs(errorCode),
        expirePendingSyncs: ({ self }) => owner(self).expirePendingSyncs(),
        storeReplacement: ({ self }) => owner(self).storeReplacement(),
        dismissEveryone: ({ self }, { errorCode }) => owner(self).dismissEveryone(errorCode),
      },
    });
  }

  /** Returns an actor that is not started yet. */
  create(input: GroupInput, effects: GroupEffects, onBroken: (error: unknown) => void): GroupActor {
    const actor = createActor(this.#logic, { clock: this.#clock, input });
    this.#owners.set(actor, effects);
    actor.subscribe({ error: onBroken });
    return actor;
  }
}

const PHASES: readonly GroupPhase[] = [
  'Stable',
  'CompletingRebalance',
  'PreparingRebalance',
  'Empty',
];

export function phaseOf(snapshot: ReturnType<GroupActor['getSnapshot']>): GroupPhase {
  return PHASES.find((phase) => snapshot.hasTag(phase)) ?? 'Dead';
}
