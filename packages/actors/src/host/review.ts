/**
 * An actor without an event and a timer is never loaded, so it would not get an `after` or an `invoke` that a deployment has
 * given its state. Therefore a host looks at all actors once after such a deployment.
 */
import { utf8Encode } from '@odradek/protocol/core';
import type { AnyActorLogic, AnyStateMachine, AnyStateNode } from 'xstate';
import type { Durable } from '../kind.ts';
import { hashOf } from '../records/hash.ts';
import { versionOf } from '../step/restore.ts';
import { isMachine } from '../step/tree.ts';
import type { ActorIndex } from './actor-index.ts';

const BATCH = 200;

/** A hash of the version, and of all `after`s and `invoke`s, also those of children. Undefined if there are none. */
export function startsOf(kind: Durable): number | undefined {
  const names: string[] = [];
  const machines = new Set<AnyStateMachine>([kind.machine]);
  const add = (logic: AnyActorLogic | string | undefined): void => {
    if (typeof logic === 'object' && isMachine(logic)) machines.add(logic);
  };
  const visit = ({ id, after, invoke, config, states }: AnyStateNode): void => {
    for (const { eventType } of after) names.push(eventType);
    for (const it of invoke) names.push(`${id} ${it.id} ${String(it.src)}`);
    for (const it of [config.invoke ?? []].flat()) add(it.src as AnyActorLogic | string);
    for (const state of Object.values(states)) visit(state);
  };
  for (const { root, implementations } of machines) {
    visit(root);
    for (const logic of Object.values(implementations.actors)) add(logic as AnyActorLogic);
  }
  if (names.length === 0) return undefined;
  return hashOf(utf8Encode(JSON.stringify([versionOf(kind), names])));
}

/** The ids of the actors that exist at its first use, a few at a time. */
export function* batchesOf({ offsets }: ActorIndex): Generator<readonly string[], undefined> {
  let ids: string[] = [];
  for (const [id] of offsets) {
    if (ids.push(id) < BATCH) continue;
    yield ids;
    ids = [];
  }
  if (ids.length > 0) yield ids;
}
