/**
 * Each replica has a state machine that determines the replica's role: leader, follower or offline. The functions in
 * this file wait until a replica has one of these roles, or until the state machine has ended.
 */
import type { Clock } from '@odradek/ports';
import { waitFor } from 'xstate';
import type { HostedReplica } from './hosted-replicas.ts';

/** Resolves when the replica has a role. Rejects if its state machine ends without one. */
export const settled = (actor: HostedReplica['actor']): Promise<unknown> =>
  waitFor(actor, (it) => it.hasTag('settled'));

/** Resolves when the state machine has reached a final state. */
export const ended = (actor: HostedReplica['actor']): Promise<unknown> =>
  waitFor(actor, (it) => it.status !== 'active');

/** Resolves when all replicas have a role, and after `timeoutMs` at the latest. */
export const settledWithin = async (
  replicas: readonly HostedReplica[],
  timeoutMs: number,
  clock: Clock,
): Promise<void> => {
  const waits = replicas
    .filter(({ actor }) => !actor.getSnapshot().hasTag('settled'))
    // A replica that is deleted meanwhile never settles. The wait for it ends with its state machine.
    .map(({ actor }) => settled(actor).catch(() => {}));
  if (waits.length === 0) return;
  await new Promise<void>((resolve) => {
    const timer = clock.setTimeout(resolve, Math.max(0, timeoutMs));
    void Promise.all(waits).then(() => {
      clock.clearTimeout(timer);
      resolve();
    });
  });
};
