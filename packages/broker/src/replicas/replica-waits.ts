/**
 * Each replica has a state machine that determines the replica's role: leader, follower or offline. The functions in
 * this file wait until a replica has one of these roles, or until the state machine has ended.
 */
import type { Clock } from '@odradek/ports';
import { waitFor } from 'xstate';
import type { HostedReplica } from './hosted-replica.ts';

/** Resolves when the replica has a role. Rejects if its state machine ends without one. */
export const settled = async (hosted: HostedReplica): Promise<void> => {
  const actor = await hosted.started();
  if (!hosted.isSettled) await waitFor(actor, (it) => it.hasTag('settled'));
};

/** Resolves when the state machine has reached a final state. */
export const ended = (actor: HostedReplica['actor']): Promise<unknown> =>
  waitFor(actor, (it) => it.status !== 'active');

/** Resolves when all replicas have a role, and after `timeoutMs` at the latest. */
export const settledWithin = async (
  replicas: readonly HostedReplica[],
  timeoutMs: number,
  clock: Clock,
): Promise<void> => {
  if (replicas.every((it) => it.isSettled)) return;
  const waitForAll = async (): Promise<void> => {
    // A replica that is deleted meanwhile never settles. The wait for it ends with its state machine.
    for (const it of replicas) if (!it.isSettled) await settled(it).catch(() => {});
  };
  await new Promise<void>((resolve) => {
    const timer = clock.setTimeout(resolve, Math.max(0, timeoutMs));
    void waitForAll().then(() => {
      clock.clearTimeout(timer);
      resolve();
    });
  });
};
