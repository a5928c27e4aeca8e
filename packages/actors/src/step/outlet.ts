/** What code in a machine can learn from its host, and hand to it. */
import type { ProducerRecord } from '@odradek/client';
import type { AnyActorRef, AnyActorScope, AnyStateMachine } from 'xstate';
import type { DurableRef } from '../records/address.ts';

/** A record that a step writes to a topic of the app. */
export interface Publication {
  readonly topic: string;
  /** A promise while an asynchronous schema checks it. With `room`, its key is the key within the room. */
  readonly record: ProducerRecord | Promise<ProducerRecord>;
  readonly room?: string | undefined;
}

export interface Outlet {
  readonly address: DurableRef;
  /** Stores the record with the running step. Throws outside a step. */
  publish(publication: Publication): void;
  keyOf(effect: AnyActorRef): string;
  attemptOf(effect: AnyActorRef): number;
}

/** The property of an actor system that has its outlet. An app can have two copies of this module. */
export const OUTLET: unique symbol = /*@__PURE__*/ Symbol.for('odradek.outlet');

const ADDRESS: unique symbol = /*@__PURE__*/ Symbol.for('odradek.address');
type Addressed = { [ADDRESS]?: DurableRef };

/** XState resolves the first entry actions within `createActor`, before the system can get its outlet. */
export const withAddress = (machine: AnyStateMachine, address: DurableRef): AnyStateMachine =>
  Object.assign(Object.create(machine) as AnyStateMachine, {
    getInitialSnapshot(scope: AnyActorScope, input: unknown) {
      (scope.system as Addressed)[ADDRESS] = address;
      (scope.self as unknown as { logic: AnyStateMachine }).logic = machine;
      return machine.getInitialSnapshot(scope, input);
    },
  });

type InSystem = Pick<AnyActorRef, 'system' | 'sessionId'>;

/** Undefined if the actor is no part of a durable actor. */
export const outletOf = ({ system }: Pick<InSystem, 'system'>): Outlet | undefined =>
  (system as { [OUTLET]?: Outlet })[OUTLET];

/**
 * Returns the address of the durable actor that `self` is, or is a child of. Pass it in an event to get an answer.
 *
 * @throws TypeError outside a durable actor
 */
export function addressOf(self: InSystem): DurableRef {
  const address = outletOf(self)?.address ?? (self.system as Addressed)[ADDRESS];
  if (address === undefined) throw new TypeError('only a durable actor has an address');
  return address;
}

/**
 * Returns a text that is the same whenever an invoked promise is run again, and differs for every other invocation.
 * Give it to the service that the promise calls. Outside a durable actor it is unique only within the process.
 *
 * @param self - as `fromPromise` or `fromCallback` passes it
 */
export const idempotencyKey = (self: InSystem): string =>
  outletOf(self)?.keyOf(self as AnyActorRef) ?? self.sessionId;

/**
 * Returns how often an invoked promise has been started, with this time. Outside a durable actor it is 1.
 *
 * @param self - as `fromPromise` passes it
 */
export const attemptOf = (self: InSystem): number =>
  outletOf(self)?.attemptOf(self as AnyActorRef) ?? 1;
