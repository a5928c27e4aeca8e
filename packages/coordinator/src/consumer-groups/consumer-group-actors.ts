/**
 * Creates an XState actor (a running state machine) for each consumer group that has members. To save memory, all
 * actors share one machine definition.
 */
import { sharingStates } from '@odradek/ports';
import type { Clock } from '@odradek/ports';
import { createActor } from 'xstate';
import type { Actor } from 'xstate';
import { consumerGroupMachine } from './consumer-group.machine.ts';

export type ConsumerGroupActor = Actor<typeof consumerGroupMachine>;

export interface ConsumerGroupEffects {
  computeTarget(): void;
}

export class ConsumerGroupActors {
  readonly #clock: Clock;
  readonly #owners = new WeakMap<object, ConsumerGroupEffects>();
  readonly #logic: typeof consumerGroupMachine;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#logic = sharingStates(consumerGroupMachine).provide({
      actions: { computeTarget: ({ self }) => this.#owners.get(self)!.computeTarget() },
    });
  }

  create(effects: ConsumerGroupEffects): ConsumerGroupActor {
    const actor = createActor(this.#logic, { clock: this.#clock });
    this.#owners.set(actor, effects);
    return actor.start();
  }
}
