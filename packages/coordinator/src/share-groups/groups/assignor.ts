/**
 * Distributes partitions over the members of a share group, like Kafka's simple assignor. If all members subscribe to
 * the same topics, the partition counts of any two members differ by at most one. If their subscriptions differ, each
 * topic is balanced separately among its subscribers. Members keep their current partitions as far as the balance
 * allows. Each member gets at least one partition, so members share partitions when there are too few for everyone.
 */
import type { Uuid } from '@odradek/protocol';
import { ascending } from '../../groups/partitions.ts';
import type { Partitions } from '../../groups/partitions.ts';

export interface AssignedMember {
  readonly memberId: string;
  /** The topics to which the member subscribes. Topics that do not exist are left out. */
  readonly topicIds: readonly Uuid[];
  readonly current: Partitions;
}

/** `assignable` has the partitions that members may get. */
export function assignPartitions(
  members: readonly AssignedMember[],
  assignable: Partitions,
): ReadonlyMap<string, Partitions> {
  const assigned = members.map(() => new Map<Uuid, number[]>());
  const share = (topicIds: Iterable<Uuid>, subscribers: readonly number[]): void => {
    const pool: Slot[] = [];
    for (const topicId of topicIds)
      for (const partition of assignable.get(topicId) ?? []) pool.push({ topicId, partition });
    const loads = subscribers.map((it) => loadOf(assigned[it]!));
    const current = subscribers.map((it) => members[it]!.current);
    for (const [index, slots] of distribute(pool, current, loads).entries())
      for (const slot of slots) add(assigned[subscribers[index]!]!, pool[slot]!);
  };
  const byTopic = subscribersByTopic(members);
  const everyone = members.flatMap(({ topicIds }, index) => (topicIds.length > 0 ? [index] : []));
  // With the same subscription for all, the partitions of all topics are balanced together.
  if ([...byTopic.values()].every((it) => it.length === everyone.length))
    share(byTopic.keys(), everyone);
  else for (const [topicId, subscribers] of byTopic) share([topicId], subscribers);
  return new Map(
    members.map(({ memberId }, index) => [
      memberId,
      new Map(
        [...assigned[index]!].map(([topicId, partitions]) => [topicId, ascending(partitions)]),
      ),
    ]),
  );
}

interface Slot {
  readonly topicId: Uuid;
  readonly partition: number;
}

/** Returns for each member the indexes of its slots. `loads` has the number of slots that it has elsewhere. */
function distribute(
  pool: readonly Slot[],
  current: readonly Partitions[],
  loads: readonly number[],
): readonly ReadonlySet<number>[] {
  const kept = current.map(() => new Set<number>());
  if (pool.length === 0 || current.length === 0) return kept;
  const sharing = Math.ceil(current.length / pool.length);
  const held = heldSlots(pool, current);
  const quotas = quotasOf(sharing * pool.length, held, loads);
  const holders = pool.map(() => 0);
  for (const [member, slots] of held.entries())
    for (const slot of slots) {
      if (kept[member]!.size === quotas[member]) break;
      if (holders[slot] === sharing) continue;
      kept[member]!.add(slot);
      holders[slot]! += 1;
    }
  const open = quotas.flatMap((quota, member) => (kept[member]!.size < quota ? [member] : []));
  for (const slot of pool.keys())
    for (; holders[slot]! < sharing; holders[slot]! += 1) fill(slot, open, kept, quotas);
  return kept;
}

/** The slots of each member before the assignment. */
function heldSlots(
  pool: readonly Slot[],
  current: readonly Partitions[],
): readonly (readonly number[])[] {
  const held = current.map((): number[] => []);
  const slots = new Map(pool.map((it, slot) => [`${it.topicId}:${it.partition}`, slot]));
  for (const [member, partitions] of current.entries())
    for (const [topicId, indexes] of partitions)
      for (const partition of indexes) {
        const slot = slots.get(`${topicId}:${partition}`);
        if (slot !== undefined) held[member]!.push(slot);
      }
  return held;
}

/** The number of slots for each member. Members that have more already, or less elsewhere, get the remainder. */
function quotasOf(
  total: number,
  held: readonly (readonly number[])[],
  loads: readonly number[],
): readonly number[] {
  const base = Math.floor(total / held.length);
  const quotas = held.map(() => base);
  const byClaim = [...held.keys()].sort(
    (a, b) =>
      Number(held[b]!.length > base) - Number(held[a]!.length > base) ||
      loads[a]! - loads[b]! ||
      a - b,
  );
  for (const member of byClaim.slice(0, total % held.length)) quotas[member]! += 1;
  return quotas;
}

/** Gives the slot to one more member. `open` has the members below their quota. */
function fill(
  slot: number,
  open: number[],
  kept: readonly Set<number>[],
  quotas: readonly number[],
): void {
  const close = (member: number): void => {
    if (kept[member]!.size === quotas[member]) open.splice(open.indexOf(member), 1);
  };
  const free = open.find((member) => !kept[member]!.has(slot));
  if (free !== undefined) {
    kept[free]!.add(slot);
    return close(free);
  }
  // All members below their quota have the slot already. Another member takes it, and gives one of its slots to them.
  const taker = open[0]!;
  for (const slots of kept) {
    if (slots.has(slot)) continue;
    const given = [...slots].find((it) => !kept[taker]!.has(it));
    if (given === undefined) continue;
    slots.delete(given);
    slots.add(slot);
    kept[taker]!.add(given);
    return close(taker);
  }
}

function subscribersByTopic(members: readonly AssignedMember[]): ReadonlyMap<Uuid, number[]> {
  const byTopic = new Map<Uuid, number[]>();
  for (const [index, { topicIds }] of members.entries())
    for (const topicId of topicIds) {
      const known = byTopic.get(topicId);
      if (known === undefined) byTopic.set(topicId, [index]);
      else known.push(index);
    }
  return byTopic;
}

const loadOf = (assigned: ReadonlyMap<Uuid, readonly number[]>): number =>
  [...assigned.values()].reduce((sum, partitions) => sum + partitions.length, 0);

function add(assigned: Map<Uuid, number[]>, { topicId, partition }: Slot): void {
  const known = assigned.get(topicId);
  if (known === undefined) assigned.set(topicId, [partition]);
  else known.push(partition);
}
