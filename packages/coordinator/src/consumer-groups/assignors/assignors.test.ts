/** Tests the assignors `range` and `uniform`, which distribute partitions over the members of a consumer group. */
import type { Uuid } from '@odradek/protocol';
import { runs } from '@odradek/ports/testing';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { countOf } from '../../groups/partitions.ts';
import type { Partitions } from '../../groups/partitions.ts';
import type { AssignedMember, AssignorInput, Targets } from './assignor.ts';
import { assignRanges } from './range.ts';
import { assignUniformly } from './uniform.ts';

const idOf = (topic: number): Uuid => topic.toString(16).padStart(32, '0') as Uuid;

interface Wish {
  readonly topics: readonly number[];
  readonly last?: Partitions;
  readonly instanceId?: string;
}

/**
 * Creates the input of an assignor. `counts` has the number of partitions of each topic. `wishes` has the subscription
 * of each member, by member id.
 */
function input(counts: readonly number[], wishes: Readonly<Record<string, Wish>>): AssignorInput {
  const members = Object.entries(wishes).map(([memberId, wish]): AssignedMember => ({
    memberId,
    instanceId: wish.instanceId ?? null,
    topics: wish.topics.map(idOf),
    last: wish.last ?? new Map(),
  }));
  const partitionCounts = new Map(counts.map((count, topic) => [idOf(topic), count]));
  return { members, partitionCounts };
}

const listed = (targets: Targets): Readonly<Record<string, string>> =>
  Object.fromEntries(
    [...targets].map(([memberId, partitions]) => [
      memberId,
      [...partitions]
        .flatMap(([topicId, indexes]) => indexes.map((it) => `${Number(topicId)}-${it}`))
        .toSorted()
        .join(' '),
    ]),
  );

describe('the range assignor', () => {
  it('gives each member consecutive partitions, and the same ones of equal topics', () => {
    const wishes = { a: { topics: [0, 1] }, b: { topics: [0, 1] }, c: { topics: [0, 1] } };
    expect(listed(assignRanges(input([4, 4], wishes)))).toEqual({
      a: '0-0 0-1 1-0 1-1',
      b: '0-2 1-2',
      c: '0-3 1-3',
    });
  });

  it('divides a topic only among its subscribers', () => {
    const wishes = { a: { topics: [0] }, b: { topics: [0, 1] }, c: { topics: [1] } };
    expect(listed(assignRanges(input([2, 3], wishes)))).toEqual({
      a: '0-0',
      b: '0-1 1-0 1-1',
      c: '1-2',
    });
  });

  it('orders static members by their instance id', () => {
    const wishes = {
      x: { topics: [0], instanceId: 'i1' },
      a: { topics: [0] },
      b: { topics: [0], instanceId: 'i2' },
    };
    expect(listed(assignRanges(input([3], wishes)))).toEqual({ x: '0-0', b: '0-1', a: '0-2' });
  });
});

describe('the uniform assignor', () => {
  const last = (...partitions: readonly number[]): Partitions => new Map([[idOf(0), partitions]]);

  it('moves no partition without need', () => {
    const wishes = {
      a: { topics: [0], last: last(0, 3) },
      b: { topics: [0], last: last(1, 2) },
    };
    expect(listed(assignUniformly(input([4], wishes)))).toEqual({ a: '0-0 0-3', b: '0-1 0-2' });
  });

  it('moves as few partitions as a balance needs', () => {
    const wishes = {
      a: { topics: [0], last: last(0, 1, 2) },
      b: { topics: [0], last: last(3, 4, 5) },
      c: { topics: [0] },
    };
    expect(listed(assignUniformly(input([6], wishes)))).toEqual({
      a: '0-0 0-1',
      b: '0-3 0-4',
      c: '0-2 0-5',
    });
  });

  it('gives a member that no longer exists no partitions', () => {
    const wishes = { a: { topics: [0], last: last(0, 1, 7) }, b: { topics: [] } };
    expect(listed(assignUniformly(input([3], wishes)))).toEqual({ a: '0-0 0-1 0-2', b: '' });
  });

  it('balances members with different topics', () => {
    const wishes = { a: { topics: [0, 1] }, b: { topics: [1] }, c: { topics: [1, 2] } };
    const targets = assignUniformly(input([3, 3, 3], wishes));
    expect([...targets.values()].map(countOf)).toEqual([3, 3, 3]);
  });
});

describe('every assignor', () => {
  const group = fc
    .array(fc.nat(9), { minLength: 1, maxLength: 4 })
    .chain((counts) =>
      fc.tuple(
        fc.constant(counts.map((it) => it + 1)),
        fc.array(fc.subarray(counts.map((_, topic) => topic)), { minLength: 1, maxLength: 7 }),
      ),
    );
  const named = (wishes: readonly Wish[]): Readonly<Record<string, Wish>> =>
    Object.fromEntries(wishes.map((wish, at) => [`m${at}`, wish]));

  it.each([
    ['range', assignRanges],
    ['uniform', assignUniformly],
  ])('%s gives each partition to one subscriber', async (_, assign) => {
    await fc.assert(
      fc.property(group, ([counts, topics]) => {
        const asked = input(counts, named(topics.map((it) => ({ topics: it }))));
        const targets = assign(asked);
        for (const [topic, count] of counts.entries()) {
          const isWanted = topics.some((it) => it.includes(topic));
          const owned = [...targets.values()].flatMap((it) => it.get(idOf(topic)) ?? []);
          const expected = isWanted ? Array.from({ length: count }, (__, at) => at) : [];
          expect(owned.toSorted((a, b) => a - b)).toEqual(expected);
        }
        for (const { memberId, topics: wanted } of asked.members)
          for (const topicId of targets.get(memberId)?.keys() ?? [])
            expect(wanted).toContain(topicId);
      }),
      { numRuns: runs(200) },
    );
  });

  it('uniform is balanced, and stays as it is when it is repeated', async () => {
    await fc.assert(
      fc.property(group, ([counts, topics]) => {
        const first = assignUniformly(input(counts, named(topics.map((it) => ({ topics: it })))));
        const again = topics.map((it, at) => ({ topics: it, last: first.get(`m${at}`)! }));
        expect(listed(assignUniformly(input(counts, named(again))))).toEqual(listed(first));
        for (const [a, ours] of topics.entries())
          for (const [b, theirs] of topics.entries()) {
            // No single move makes the group more even.
            const loads = [a, b].map((it) => countOf(first.get(`m${it}`)!));
            const canMove = theirs.some(
              (topic) => ours.includes(topic) && first.get(`m${a}`)!.has(idOf(topic)),
            );
            if (canMove) expect(loads[0]! - loads[1]!).toBeLessThanOrEqual(1);
          }
      }),
      { numRuns: runs(200) },
    );
  });
});
