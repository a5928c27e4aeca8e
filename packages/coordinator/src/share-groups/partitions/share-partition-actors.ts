/**
 * Creates an XState actor for each share partition (a partition as read by one share group). The state machine that
 * these actors run is defined in share-partition.machine.ts.
 */
import { sharingStates, type Clock } from '@odradek/ports';
import type { ErrorCode } from '@odradek/protocol';
import { createActor, type Actor } from 'xstate';
import { sharePartitionMachine } from './share-partition.machine.ts';

/** Effects that the state machine triggers and the share partition executes. */
export interface SharePartitionEffects {
  loadState(): void;
  dropDeliveries(errorCode: ErrorCode): void;
}

export type SharePartitionActor = Actor<typeof sharePartitionMachine>;

export class SharePartitionActors {
  readonly #clock: Clock;
  readonly #owners = new WeakMap<object, SharePartitionEffects>();
  readonly #logic: typeof sharePartitionMachine;

  constructor(clock: Clock) {
    this.#clock = clock;
    // To save memory, all actors share one machine definition, including its actions. So each action first looks up
    // the share partition that belongs to the calling actor.
    const owner = (self: object): SharePartitionEffects => this.#owners.get(self)!;
    this.#logic = sharingStates(sharePartitionMachine).provide({
      actions: {
        loadState: ({ self }) => owner(self).loadState(),
        dropDeliveries: ({ self }, { errorCode }) => owner(self).dropDeliveries(errorCode),
      },
    });
  }

  /** Returns an actor that is not started yet. */
  create(effects: SharePartitionEffects): SharePartitionActor {
    const actor = createActor(this.#logic, { clock: this.#clock });
    this.#owners.set(actor, effects);
    return actor;
  }
}
