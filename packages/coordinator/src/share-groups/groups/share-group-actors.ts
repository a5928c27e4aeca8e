/**
 * Creates the XState actors that run the state machine of share groups. A group gets its own actor when its first
 * member joins. To save memory, all actors share one definition of the machine.
 */
import { sharingStates } from '@odradek/ports';
import type { Clock } from '@odradek/ports';
import { createActor } from 'xstate';
import type { Actor } from 'xstate';
import { shareGroupMachine } from './share-group.machine.ts';

export type ShareGroupActor = Actor<typeof shareGroupMachine>;

/** Runs during a transition, so it must not send events at once. */
export interface ShareGroupEffects {
  initializePartitions(): void;
}

export class ShareGroupActors {
  readonly #clock: Clock;
  readonly #owners = new WeakMap<object, ShareGroupEffects>();
  readonly #logic: typeof shareGroupMachine;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#logic = sharingStates(shareGroupMachine).provide({
      actions: {
        initializePartitions: ({ self }) => this.#owners.get(self)!.initializePartitions(),
      },
    });
  }

  create(effects: ShareGroupEffects): ShareGroupActor {
    const actor = createActor(this.#logic, { clock: this.#clock });
    this.#owners.set(actor, effects);
    return actor.start();
  }
}
