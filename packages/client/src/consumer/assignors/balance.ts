/**
 * Distributes partitions among members as evenly as the subscriptions allow. If several assignments are equally even,
 * the algorithm chooses the one that moves the fewest partitions. There are two steps:
 *
 * 1. Partitions move one at a time from members with many partitions to members with few.
 * 2. If the members have subscribed to different topics, partitions also move in chains. For example, A gives a
 *    partition to B, and B gives another partition to C.
 */
import { keyOf } from '../topic-partition.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type { Assignment } from './assignor.ts';

export interface Constraints {
  /** The members that have subscribed to each topic, in their order. */
  readonly subscribers: ReadonlyMap<string, readonly string[]>;
  /** The member that had a partition before and is still subscribed to its topic, by partition key. */
  readonly owners: ReadonlyMap<string, string>;
}

/**
 * Only groups with up to this many members search for chains, because the time of the search grows with the cube of the
 * number of members. Larger groups may remain slightly uneven.
 */
const CHAIN_MEMBERS_MAX = 200;

/**
 * Changes the assignment in place. The load of a member is the number of its partitions. An assignment is even when the
 * sum of the squares of the loads is as small as possible.
 *
 * If all members have subscribed to the same topics, moves of single partitions are enough. Otherwise a chain of moves
 * may be needed. For example, A has too many partitions and C has too few, but A and C have no topic in common. Then A
 * gives a partition to B, and B gives a partition of another topic to C.
 */
export function balance(assignment: Assignment, constraints: Constraints): void {
  const load = (member: string): number => assignment.get(member)!.length;
  const members = [...assignment.keys()];
  const moveOne = (from: string): boolean => moveToLeastLoaded(from, assignment, constraints);
  while (members.sort((a, b) => load(b) - load(a)).some(moveOne));
  const haveSameTopics = [...constraints.subscribers.values()].every(
    ({ length }) => length === 0 || length === members.length,
  );
  if (haveSameTopics || members.length > CHAIN_MEMBERS_MAX) return;
  const order = [...assignment.keys()];
  for (
    let cycle = findCycle(order, assignment, constraints);
    cycle !== undefined;
    cycle = findCycle(order, assignment, constraints)
  )
    for (const { from, to, topic } of cycle) move(from, to, topic, assignment, constraints);
}

function moveToLeastLoaded(
  from: string,
  assignment: Assignment,
  constraints: Constraints,
): boolean {
  const load = (member: string): number => assignment.get(member)!.length;
  let best: { readonly to: string; readonly topic: string } | undefined;
  for (const topic of new Set(assignment.get(from)!.map((each) => each.topic))) {
    for (const to of constraints.subscribers.get(topic)!)
      if (load(to) + 1 < load(from) && (best === undefined || load(to) < load(best.to)))
        best = { to, topic };
  }
  if (best === undefined) return false;
  move(from, best.to, best.topic, assignment, constraints);
  return true;
}

/** Prefers a partition that `to` owned before, then one that neither member owned, then one that `from` owned. */
function move(
  from: string,
  to: string,
  topic: string,
  assignment: Assignment,
  { owners }: Constraints,
): void {
  const mine = assignment.get(from)!;
  const cost = (partition: TopicPartition): number =>
    costOf(owners.get(keyOf(partition)), from, to);
  let best = -1;
  for (const [index, each] of mine.entries())
    if (each.topic === topic && (best < 0 || cost(each) <= cost(mine[best]!))) best = index;
  assignment.get(to)!.push(...mine.splice(best, 1));
}

/** How many more partitions are away from their owners after the move. */
const costOf = (owner: string | undefined, from: string, to: string): number =>
  owner === to ? -1 : owner === from ? 1 : 0;

interface Move {
  readonly from: string;
  readonly to: string;
  readonly topic: string;
}

/**
 * Finds a chain of moves that improves the assignment. For this, the function searches a graph of the members for a
 * cycle with a negative cost (Klein 1967). `edgesOf` returns the edges of the graph. Each cycle that is found reduces
 * the total cost by a whole number, so the number of cycles is limited.
 *
 * The search uses the algorithm of Bellman and Ford, started from all members at once. A cycle among the predecessors
 * has a negative cost.
 */
function findCycle(
  order: readonly string[],
  assignment: Assignment,
  constraints: Constraints,
): readonly Move[] | undefined {
  const size = order.length;
  const { costs, topics } = edgesOf(order, assignment, constraints);
  const distances = new Array<number>(size).fill(0);
  const before = new Array<number>(size).fill(-1);
  for (let isChanged = true; isChanged;) {
    isChanged = false;
    for (let from = 0; from < size; from += 1) {
      for (let to = 0; to < size; to += 1) {
        const distance = distances[from]! + costs[from * size + to]!;
        if (distance >= distances[to]!) continue;
        distances[to] = distance;
        before[to] = from;
        isChanged = true;
      }
    }
    const found = cycleIn(before);
    if (found === undefined) continue;
    // The order of the moves does not matter, because each member already has a partition that it can give. Edges that
    // only close a chain move nothing.
    return found.flatMap((to) => {
      const from = before[to]!;
      const topic = topics[from * size + to];
      return topic === undefined ? [] : [{ from: order[from]!, to: order[to]!, topic }];
    });
  }
  return undefined;
}

/**
 * Returns the cheapest edge from each member to each other one, row by row. An edge with a topic moves a partition of
 * this topic. The edge costs 1 if the partition leaves its owner, -1 if the partition returns to its owner, and
 * otherwise 0.
 *
 * An edge without a topic moves no partition. It leads from the end of a chain back to its start, and so makes the
 * chain a cycle. The edge costs the change of the sum of squares, times a factor. Because of this factor, evenness
 * always counts more than the owners.
 */
function edgesOf(
  order: readonly string[],
  assignment: Assignment,
  { subscribers, owners }: Constraints,
): { readonly costs: readonly number[]; readonly topics: readonly (string | undefined)[] } {
  const size = order.length;
  // A chain moves fewer partitions than there are members, so a more even assignment always costs less.
  const unevenness = 2 * size;
  const index = new Map(order.map((member, at) => [member, at]));
  const loads = order.map((member) => assignment.get(member)!.length);
  const costs = loads.flatMap((end) => loads.map((start) => (end + 1 - start) * unevenness));
  const topics = new Array<string | undefined>(size * size);
  for (const [from, member] of order.entries()) {
    costs[from * size + from] = Number.POSITIVE_INFINITY;
    const offer = (to: number, topic: string, cost: number): void => {
      const at = from * size + to;
      if (to === from || cost >= costs[at]!) return;
      costs[at] = cost;
      topics[at] = topic;
    };
    const toAll = new Map<string, number>();
    for (const each of assignment.get(member)!) {
      const owner = owners.get(keyOf(each));
      const cost = owner === member ? 1 : 0;
      toAll.set(each.topic, Math.min(cost, toAll.get(each.topic) ?? 1));
      if (owner !== undefined && owner !== member) offer(index.get(owner)!, each.topic, -1);
    }
    for (const [topic, cost] of toAll)
      for (const to of subscribers.get(topic)!) offer(index.get(to)!, topic, cost);
  }
  return { costs, topics };
}

function cycleIn(before: readonly number[]): readonly number[] | undefined {
  const seenFrom = new Array<number>(before.length).fill(-1);
  for (const start of before.keys()) {
    let at = start;
    while (at >= 0 && seenFrom[at] === -1) {
      seenFrom[at] = start;
      at = before[at]!;
    }
    if (at < 0 || seenFrom[at] !== start) continue;
    const cycle = [at];
    for (let next = before[at]!; next !== at; next = before[next]!) cycle.push(next);
    return cycle;
  }
  return undefined;
}
