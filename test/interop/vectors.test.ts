/**
 * Compares Odradek's client with Apache Kafka's Java classes in three areas: hashing keys, encoding the subscriptions
 * of group members, and assigning partitions. Kafka's results for the test inputs are stored in golden/. The `range`
 * and `roundrobin` assignors must match Kafka's exactly. For the sticky assignors, the tests compare only properties
 * such as how evenly the partitions are distributed (see `measured`).
 */
import { readFileSync } from 'node:fs';
import { murmur2, partitionOfKey } from '@odradek/client';
import type { Assignment, Assignor, Member } from '@odradek/client';
import {
  cooperativeStickyAssignor,
  rangeAssignor,
  roundRobinAssignor,
  stickyAssignor,
} from '@odradek/client/groups';
// @ts-expect-error the package has no types for this file
import murmur2OfKafkajs from 'kafkajs/src/producer/partitioners/default/murmur2.js';
import { describe, expect, it } from 'vitest';
import {
  decodeSubscription,
  encodeSubscription,
} from '../../packages/client/src/consumer/consumer-protocol.ts';
import { kafkaToCompare } from '../support/java.ts';
import { javaVectors } from './java-vectors.ts';

interface HashVector {
  readonly key: string;
  readonly hash: number;
  readonly partitions: number;
  readonly partition: number;
}

interface AssignmentVector {
  readonly assignor: string;
  readonly group: number;
  readonly round: number;
  readonly topics: Readonly<Record<string, number>>;
  readonly members: readonly {
    readonly id: string;
    readonly instance?: string;
    readonly topics: readonly string[];
    /** For example "t0/1 t0/2", as in `assignment`. */
    readonly owned: string;
    readonly generation: number;
    /** The subscription that the member sends, encoded, in hexadecimal digits. */
    readonly words: string;
  }[];
  readonly assignment: Readonly<Record<string, string>>;
}

/** golden/make.mjs has created the files with the cases. */
const linesOf = (name: string): readonly string[] =>
  readFileSync(new URL(`golden/${name}.jsonl`, import.meta.url), 'utf8')
    .trimEnd()
    .split('\n');
const parsed = <Vector>(lines: readonly string[]): readonly Vector[] =>
  lines.map((line) => JSON.parse(line) as Vector);

const hashes = parsed<HashVector>(linesOf('murmur2'));
const assignments = parsed<AssignmentVector>(linesOf('assignments'));

/** The members as the group leader sees them, decoded from their subscriptions. */
const membersOf = (assignor: Assignor, { members }: AssignmentVector): readonly Member[] =>
  members.map(({ id, instance, words }) => {
    const subscription = decodeSubscription(Buffer.from(words, 'hex'));
    return {
      memberId: id,
      instanceId: instance ?? null,
      topics: subscription.topics,
      ...assignor.past(subscription),
    };
  });

const partitionsOf = (text: string): readonly string[] => (text === '' ? [] : text.split(' '));
const javaAssignment = ({ assignment }: AssignmentVector): ReadonlyMap<string, readonly string[]> =>
  new Map(Object.entries(assignment).map(([id, text]) => [id, partitionsOf(text)]));
const ourAssignment = (
  assignor: Assignor,
  vector: AssignmentVector,
): ReadonlyMap<string, readonly string[]> => {
  const counts = new Map(Object.entries(vector.topics));
  const assignment: Assignment = assignor.assign(counts, membersOf(assignor, vector));
  return shown(assignment);
};
const shown = (assignment: Assignment): ReadonlyMap<string, readonly string[]> =>
  new Map(
    [...assignment].map(([id, list]) => [
      id,
      list.map(({ topic, partition }) => `${topic}/${partition}`),
    ]),
  );

/**
 * Returns the partitions that each member owns. If several members claim a partition, the claim with the latest
 * generation counts. If two members claim it with this generation, neither of them owns it.
 */
const ownedIn = ({ members }: AssignmentVector): ReadonlyMap<string, ReadonlySet<string>> => {
  const latest = new Map<string, { id: string | undefined; generation: number }>();
  for (const { id, topics, owned, generation } of members) {
    for (const each of partitionsOf(owned)) {
      if (!topics.includes(each.split('/')[0]!)) continue;
      const other = latest.get(each);
      if (other === undefined || generation > other.generation)
        latest.set(each, { id, generation });
      else if (generation === other.generation) latest.set(each, { id: undefined, generation });
    }
  }
  return new Map(
    members.map(({ id }) => [
      id,
      new Set([...latest].filter(([, it]) => it.id === id).map(([each]) => each)),
    ]),
  );
};
const vectorsOf = ({ name }: Assignor): readonly AssignmentVector[] =>
  assignments.filter(({ assignor }) => assignor === name);
const labelOf = ({ group, round }: AssignmentVector): string => `group ${group}, round ${round}`;

describe('murmur2', () => {
  it('gives the same hashes as the implementations of Java and KafkaJS', () => {
    for (const { key, hash, partitions, partition } of hashes) {
      const bytes = Buffer.from(key, 'hex');
      expect(murmur2(bytes), `of ${key}`).toBe(hash);
      expect(murmur2OfKafkajs(bytes), `of ${key}`).toBe(hash);
      expect(partitionOfKey(bytes, partitions), `of ${key}`).toBe(partition);
    }
  });
});

describe.each([rangeAssignor, roundRobinAssignor])('the assignor $name', (assignor) => {
  it('gives the same assignments as in Java', () => {
    const sorted = (lists: ReadonlyMap<string, readonly string[]>) =>
      Object.fromEntries([...lists].map(([id, list]) => [id, [...list].sort()]));
    for (const vector of vectorsOf(assignor))
      expect(sorted(ourAssignment(assignor, vector)), `in ${labelOf(vector)}`).toEqual(
        sorted(javaAssignment(vector)),
      );
  });
});

/**
 * Measures an assignment of a sticky assignor. The exact assignment depends on the order of Java's hash tables. So the
 * tests compare only these guarantees: each partition goes to a subscribed member, the distribution is as even as
 * Java's, and no more partitions move than with Java.
 */
const measured = (lists: ReadonlyMap<string, readonly string[]>, vector: AssignmentVector) => {
  const owned = ownedIn(vector);
  const all = [...lists].flatMap(([id, list]) => list.map((each) => ({ id, each })));
  return {
    partitions: all.map(({ each }) => each).sort(),
    unwanted: all.filter(
      ({ id, each }) => !vector.members.find((it) => it.id === id)!.topics.includes(topicOf(each)),
    ),
    unevenness: [...lists.values()].reduce((sum, { length }) => sum + length ** 2, 0),
    kept: all.filter(({ id, each }) => owned.get(id)!.has(each)).length,
  };
};
const topicOf = (key: string): string => key.slice(0, key.lastIndexOf('/'));

describe('the assignor sticky', () => {
  it('assigns every partition, as evenly as in Java, and moves no more partitions at the same evenness', () => {
    for (const vector of vectorsOf(stickyAssignor)) {
      const mine = measured(ourAssignment(stickyAssignor, vector), vector);
      const theirs = measured(javaAssignment(vector), vector);
      expect(mine.partitions, `in ${labelOf(vector)}`).toEqual(theirs.partitions);
      expect(mine.unwanted, `in ${labelOf(vector)}`).toEqual([]);
      expect(mine.unevenness, `in ${labelOf(vector)}`).toBeLessThanOrEqual(theirs.unevenness);
      if (mine.unevenness === theirs.unevenness)
        expect(mine.kept, `in ${labelOf(vector)}`).toBeGreaterThanOrEqual(theirs.kept);
    }
  });
});

describe('the assignor cooperative-sticky', () => {
  const vectors = vectorsOf(cooperativeStickyAssignor);
  const isClaimedByOthers = (
    { members }: AssignmentVector,
    key: string,
    memberId: string,
  ): boolean =>
    members.some(({ id, owned }) => id !== memberId && partitionsOf(owned).includes(key));

  it('assigns no partition that another member claims, unless a later generation assigned it', () => {
    for (const vector of vectors) {
      const owned = ownedIn(vector);
      for (const [id, list] of ourAssignment(cooperativeStickyAssignor, vector)) {
        const early = list.filter(
          (key) => isClaimedByOthers(vector, key, id) && !owned.get(id)!.has(key),
        );
        expect(early, `in ${labelOf(vector)}`).toEqual([]);
      }
    }
  });

  it('withholds only partitions that another member claims', () => {
    for (const vector of vectors) {
      const target = stickyTarget(vector);
      for (const [id, list] of ourAssignment(cooperativeStickyAssignor, vector)) {
        const wanted = target.get(id)!;
        expect(
          list.filter((each) => !wanted.includes(each)),
          `in ${labelOf(vector)}`,
        ).toEqual([]);
        const withheld = wanted.filter((each) => !list.includes(each));
        expect(
          withheld.filter((each) => !isClaimedByOthers(vector, each, id)),
          `in ${labelOf(vector)}`,
        ).toEqual([]);
      }
    }
  });

  it('has a final assignment that is as even as in Java, with no more moves', () => {
    for (const vector of vectors) {
      const mine = measured(stickyTarget(vector), vector);
      const theirs = measured(javaAssignment(vector), vector);
      // This assignor assigns a partition only after its owner has revoked it. Until then, the partition is missing in
      // Java's result, so the final assignment is unknown.
      if (theirs.partitions.length < mine.partitions.length) continue;
      expect(mine.partitions, `in ${labelOf(vector)}`).toEqual(theirs.partitions);
      expect(mine.unevenness, `in ${labelOf(vector)}`).toBeLessThanOrEqual(theirs.unevenness);
      if (mine.unevenness === theirs.unevenness)
        expect(mine.kept, `in ${labelOf(vector)}`).toBeGreaterThanOrEqual(theirs.kept);
    }
  });

  /** The assignment after all members have revoked the partitions that they must give up. */
  const stickyTarget = (vector: AssignmentVector): ReadonlyMap<string, readonly string[]> =>
    shown(
      stickyAssignor.assign(
        new Map(Object.entries(vector.topics)),
        membersOf(cooperativeStickyAssignor, vector),
      ),
    );
});

describe('the subscription of a group member', () => {
  it('has the same bytes as in Java', () => {
    for (const vector of assignments) {
      for (const { topics, owned, generation, words } of vector.members) {
        const { userData, ...rest } = decodeSubscription(Buffer.from(words, 'hex'));
        const assignor = [stickyAssignor, cooperativeStickyAssignor].find(
          ({ name }) => name === vector.assignor,
        );
        const past = assignor?.past({ ...rest, userData });
        expect(rest.topics).toEqual(topics);
        if (past !== undefined)
          expect({
            owned: past.owned
              .map(({ topic, partition }) => `${topic}/${partition}`)
              .sort(byPartition),
            generation: past.generation,
          }).toEqual({ owned: partitionsOf(owned), generation });
        // A new Java member sends no user data. The client's sticky assignor always sends some, so this case is left
        // out.
        if (assignor === stickyAssignor && userData === null) continue;
        expect(
          Buffer.from(
            encodeSubscription({
              ...rest,
              userData: assignor?.userData(past!.owned, generation) ?? null,
            }),
          ).toString('hex'),
        ).toBe(words);
      }
    }
  });
});

const byPartition = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true });

const kafka = await kafkaToCompare();
const java = kafka && (await javaVectors(kafka));
if (java !== undefined) {
  it('the golden vectors match the current classes of Apache Kafka', () => {
    expect(java).toEqual([...linesOf('murmur2'), ...linesOf('assignments')]);
  });
}
