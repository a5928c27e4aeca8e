/**
 * Distributes the partitions evenly over the members, and moves as few partitions as possible. If members have the same
 * subscription, their numbers of partitions differ by at most one. There are three steps:
 *
 * 1. Members keep their partitions of all topics to which they still subscribe.
 * 2. Each unassigned partition goes to the subscriber that has the fewest partitions.
 * 3. Partitions move from members with many partitions to members with few, until no move improves the balance.
 */
import type { AssignorInput, Targets } from './assignor.ts';
import { LoadLevels } from './load-levels.ts';
import { FREE, poolsOf, targetsOf } from './pools.ts';
import type { Pool } from './pools.ts';

/**
 * Topics with different subscribers can need several rounds, because each pool changes the balance of the others. The
 * limit bounds the time; by then the group is almost even.
 */
const ROUNDS_MAX = 16;

export function assignUniformly(input: AssignorInput): Targets {
  const { pools, places } = poolsOf(input);
  const loads = input.members.map(() => 0);
  for (const { owners } of pools)
    for (const owner of owners) if (owner !== FREE) loads[owner]! += 1;
  // Topics with few subscribers first, because their partitions have the fewest places to go.
  const ordered = pools.toSorted((a, b) => a.subscribers.length - b.subscribers.length);
  for (const pool of ordered) assignFree(pool, loads);
  for (let round = 0, moved = true; moved && round < ROUNDS_MAX; round++) {
    moved = false;
    for (const pool of ordered) if (balance(pool, loads)) moved = true;
  }
  return targetsOf(input, places);
}

function assignFree({ owners, subscribers }: Pool, loads: number[]): void {
  if (!owners.includes(FREE)) return;
  const levels = new LoadLevels(subscribers, loads);
  owners.forEach((owner, partition) => {
    if (owner !== FREE) return;
    const next = levels.fewest!;
    owners[partition] = next;
    change(next, 1, loads, levels);
  });
}

/** Moves partitions between the subscribers of a pool. Returns whether it has moved any. */
function balance({ owners, subscribers }: Pool, loads: number[]): boolean {
  const takers = new LoadLevels(subscribers, loads);
  if (loads[takers.most!]! - loads[takers.fewest!]! <= 1) return false;
  const owned = partitionsByOwner(owners);
  const givers = new LoadLevels(owned.keys(), loads);
  let hasMoved = false;
  for (;;) {
    const [giver, taker] = [givers.most, takers.fewest!];
    if (giver === undefined || loads[giver]! - loads[taker]! <= 1) return hasMoved;
    const partition = owned.get(giver)!.pop();
    if (partition === undefined) {
      givers.delete(giver);
      continue;
    }
    owners[partition] = taker;
    change(giver, -1, loads, givers, takers);
    change(taker, 1, loads, givers, takers);
    hasMoved = true;
  }
}

function change(
  member: number,
  by: 1 | -1,
  loads: number[],
  ...levels: readonly LoadLevels[]
): void {
  const from = loads[member]!;
  loads[member] = from + by;
  for (const each of levels) each.moved(member, from);
}

function partitionsByOwner(owners: readonly number[]): Map<number, number[]> {
  const owned = new Map<number, number[]>();
  owners.forEach((owner, partition) => {
    const partitions = owned.get(owner);
    if (partitions === undefined) owned.set(owner, [partition]);
    else partitions.push(partition);
  });
  return owned;
}
