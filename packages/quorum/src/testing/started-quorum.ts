/**
 * Helpers for tests that need a quorum with several voters. The helpers start a simulated quorum, and wait until it has
 * elected a leader.
 */
import { expect } from 'vitest';
import type { SimulatedMember } from './simulated-member.ts';
import { SimulatedQuorum, type SimulatedQuorumOptions } from './simulated-quorum.ts';

export const WAIT_MS = 15_000;

/** Lets time pass until the promise settles, and returns its result. */
export async function resolved<T>(quorum: SimulatedQuorum, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const settle = () => (isSettled = true);
  promise.then(settle, settle);
  await quorum.runUntil(() => isSettled, WAIT_MS);
  expect(isSettled).toBe(true);
  return await promise;
}

/** Whether all running members follow the same leader and have applied its whole log. */
export const hasCaughtUp = (quorum: SimulatedQuorum): boolean => {
  const leader = quorum.leader?.member;
  return (
    leader?.describe() !== undefined &&
    quorum.members.every(
      (it) =>
        !it.isUp ||
        (it.member?.snapshot.leaderId === leader.snapshot.leaderId &&
          it.member.snapshot.appliedOffset === leader.snapshot.highWatermark &&
          leader.snapshot.highWatermark === leader.snapshot.logEndOffset),
    )
  );
};

/** Lets time pass until `hasCaughtUp` is true, and returns the leader. */
export async function caughtUp(quorum: SimulatedQuorum): Promise<SimulatedMember> {
  expect(await quorum.runUntil(() => hasCaughtUp(quorum), WAIT_MS)).toBe(true);
  return quorum.leader!;
}

export async function startedQuorum(
  options: Partial<SimulatedQuorumOptions> = {},
): Promise<SimulatedQuorum> {
  const quorum = new SimulatedQuorum({ seed: 1, voters: 3, ...options });
  quorum.startAll();
  await caughtUp(quorum);
  return quorum;
}

/** File names of the snapshots, the oldest first. */
export const snapshotsOf = ({ disk }: SimulatedMember): readonly string[] =>
  [...disk.files.keys()].filter((it) => it.endsWith('.checkpoint')).sort();

export const newestSnapshot = (it: SimulatedMember): string => snapshotsOf(it).at(-1)!;

/** All members except the leader. */
export const others = (quorum: SimulatedQuorum) =>
  quorum.members.filter((it) => it !== quorum.leader);
