/** Tests how partitions are distributed over the members of a share group. */
import { runs } from '@odradek/ports/testing';
import type { Uuid } from '@odradek/protocol';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Partitions } from '../../groups/partitions.ts';
import { assignPartitions } from './assignor.ts';
import type { AssignedMember } from './assignor.ts';

const topic = (index: number): Uuid => String(index).padStart(32, '0') as Uuid;
const partitionsOf = (counts: readonly number[]): Partitions =>
  new Map(
    counts.flatMap((count, index) =>
      count === 0 ? [] : [[topic(index), Array.from({ length: count }, (_, at) => at)] as const],
    ),
  );

interface Situation {
  /** The number of partitions of each topic. */
  readonly counts: readonly number[];
  /** The topics of each member. */
  readonly members: readonly (readonly number[])[];
}

/** Members keep their ids, so that the second situation has some of the members of the first one. */
const membersOf = (
  { members }: Situation,
  before: ReadonlyMap<string, Partitions> = new Map(),
): readonly AssignedMember[] =>
  members.map((topics, index) => ({
    memberId: `m-${index}`,
    topicIds: topics.map(topic),
    current: before.get(`m-${index}`) ?? new Map(),
  }));

const sizeOf = (partitions: Partitions): number =>
  [...partitions.values()].reduce((sum, it) => sum + it.length, 0);

const counts = fc.array(fc.nat(7), { minLength: 2, maxLength: 2 });
const sameTopics: fc.Arbitrary<Situation> = fc.record({
  counts,
  members: fc
    .integer({ min: 1, max: 12 })
    .map((count) => Array.from({ length: count }, () => [0, 1])),
});
const anyTopics: fc.Arbitrary<Situation> = fc.record({
  counts,
  members: fc.array(fc.subarray([0, 1]), { minLength: 1, maxLength: 12 }),
});

it('gives each partition to the same number of members, and each member the same number of partitions', async () => {
  await fc.assert(
    fc.property(fc.array(sameTopics, { minLength: 1, maxLength: 4 }), (situations) => {
      let assigned: ReadonlyMap<string, Partitions> = new Map();
      for (const situation of situations) {
        const assignable = partitionsOf(situation.counts);
        assigned = assignPartitions(membersOf(situation, assigned), assignable);
        const loads = [...assigned.values()].map(sizeOf);
        expect(Math.max(...loads) - Math.min(...loads)).toBeLessThanOrEqual(1);
        const total = sizeOf(assignable);
        if (total === 0) continue;
        const sharing = Math.ceil(situation.members.length / total);
        expect(loads.reduce((sum, it) => sum + it, 0)).toBe(sharing * total);
        for (const [topicId, partitions] of assignable)
          for (const partition of partitions) {
            const holders = [...assigned.values()].filter(
              (it) => it.get(topicId)?.includes(partition) === true,
            );
            expect(holders).toHaveLength(sharing);
          }
      }
    }),
    { numRuns: runs(200) },
  );
});

it('gives members only partitions to which they subscribe, and leaves no such partition without members', async () => {
  await fc.assert(
    fc.property(fc.array(anyTopics, { minLength: 1, maxLength: 4 }), (situations) => {
      let assigned: ReadonlyMap<string, Partitions> = new Map();
      for (const situation of situations) {
        const assignable = partitionsOf(situation.counts);
        const members = membersOf(situation, assigned);
        assigned = assignPartitions(members, assignable);
        for (const { memberId, topicIds } of members)
          for (const [topicId, partitions] of assigned.get(memberId)!) {
            expect(topicIds).toContain(topicId);
            expect(assignable.get(topicId)).toEqual(expect.arrayContaining([...partitions]));
          }
        for (const topicId of new Set(members.flatMap((it) => it.topicIds)))
          for (const partition of assignable.get(topicId) ?? [])
            expect(
              [...assigned.values()].some((it) => it.get(topicId)?.includes(partition) === true),
            ).toBe(true);
      }
    }),
    { numRuns: runs(200) },
  );
});

it('moves only as many partitions as a new member needs', () => {
  const assignable = partitionsOf([12]);
  const before = assignPartitions(
    membersOf({ counts: [12], members: [[0], [0], [0]] }),
    assignable,
  );
  const four = { counts: [12], members: [[0], [0], [0], [0]] };
  const after = assignPartitions(membersOf(four, before), assignable);
  for (const [memberId, partitions] of before)
    expect(partitions.get(topic(0))).toEqual(
      expect.arrayContaining([...after.get(memberId)!.get(topic(0))!]),
    );
});
