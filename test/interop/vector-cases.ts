/**
 * Generates the inputs for vectors.test.ts, which compares Odradek's client with Apache Kafka's Java classes. A
 * `KeyCase` is a record key, for comparing hashes. A `GroupCase` is a consumer group that goes through up to four
 * rebalances ("rounds"), for comparing partition assignments.
 */

export interface KeyCase {
  readonly key: string;
  readonly partitions: number;
}

export interface GroupCase {
  readonly group: number;
  readonly rounds: readonly {
    readonly topics: Readonly<Record<string, number>>;
    readonly members: readonly {
      readonly id: string;
      readonly instance?: string;
      readonly topics: readonly string[];
      /**
       * The member reports the assignment that it received in this round, which may be several rounds ago. -1 for a new
       * member.
       */
      readonly remembers: number;
      /**
       * The member reports the assignment of the member with this id. This is usually its own id. A few members report
       * the assignment of another member by mistake.
       */
      readonly claimsOf: string;
    }[];
  }[];
}

const KEYS = 300;
const GROUPS = 40;
const ROUNDS_MAX = 4;

/**
 * Returns a generator of pseudo-random numbers below `bound`, which are the same in every run. It uses the high bits of
 * the generator from the book Numerical Recipes.
 */
const numbers = (seed: number) => {
  let state = seed >>> 0;
  return (bound: number): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
};

export function keyCases(): readonly KeyCase[] {
  const below = numbers(1);
  return Array.from({ length: KEYS }, (_, length) => ({
    // Each length up to 63 occurs several times. murmur2 reads groups of four bytes, and treats the remaining bytes
    // differently.
    key: Buffer.from(Array.from({ length: length % 64 }, () => below(256))).toString('hex'),
    partitions: 1 + below(100),
  }));
}

export function groupCases(): readonly GroupCase[] {
  return Array.from({ length: GROUPS }, (_, group) => groupOf(group, numbers(1000 + group)));
}

function groupOf(group: number, below: (bound: number) => number): GroupCase {
  const names = Array.from({ length: 1 + below(4) }, (_, index) => `t${index}`);
  const sizes = names.map(() => 1 + below(12));
  const candidates = Array.from({ length: 2 + below(7) }, (_, index) => ({
    // The ids of Java members end with a UUID, so their order is not the order of joining.
    id: `${below(2 ** 24).toString(16)}-${index}`,
    isStatic: below(5) === 0,
    subscribed: 1 + below(2 ** names.length - 1),
  }));
  const haveSameTopics = below(2) === 0;
  const lastSeen = new Map<string, number>();
  const rounds = Array.from({ length: 1 + below(ROUNDS_MAX) }, (_, round) => {
    if (round > 0 && below(4) === 0) sizes[below(sizes.length)]! += 1 + below(4);
    const present = candidates.filter(() => below(4) > 0);
    if (present.length === 0) present.push(candidates[0]!);
    const members = present.map(({ id, isStatic, subscribed }, index) => {
      const isMistaken = round > 0 && below(25) === 0;
      const claimsOf = isMistaken ? present[(index + 1) % present.length]!.id : id;
      const topics = names.filter((_name, at) => haveSameTopics || (subscribed >> at) & 1);
      return {
        id,
        ...(isStatic && { instance: `static-${id}` }),
        topics,
        remembers: lastSeen.get(claimsOf) ?? -1,
        claimsOf,
      };
    });
    // This comes after the loop, because a member may report the assignment of another member from an earlier round.
    for (const { id } of present) lastSeen.set(id, round);
    // The group leader knows only the topics to which a member has subscribed.
    const subscribedTopics = names.flatMap((name, at) =>
      members.some(({ topics }) => topics.includes(name)) ? [[name, sizes[at]!] as const] : [],
    );
    return { topics: Object.fromEntries(subscribedTopics), members };
  });
  return { group, rounds };
}
