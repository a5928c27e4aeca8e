import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { partitionOfRoom } from '../../../records/partition.ts';
import { assignShares } from './assignor.ts';
import { NO_ROLES, overlaps, rolesIn, type Claim, type ShareMap } from './share-map.ts';

const newcomer = (number: number, standbys: number): Claim => ({
  ...{ ...NO_ROLES, held: [], standbys, isLeaving: false, outages: {} },
  reached: Array.from({ length: 100 }, (_, other) => `s${other}`),
  ...{ serverId: `s${number}`, address: `host${number}` },
});

/** The claims after all have caught up with the next map. */
function round(count: number, claims: readonly Claim[]): Claim[] {
  const map = assignShares(count, claims);
  return claims.map((claim) => {
    const roles = rolesIn(map, claim.serverId, claim);
    return { ...claim, ...roles, held: roles.followed };
  });
}

const settled = (count: number, claims: readonly Claim[]): Claim[] =>
  round(count, round(count, claims));
const ownersIn = ({ shares }: ShareMap): string[] => shares.map(({ owner }) => owner);
const spreadOf = (loads: readonly number[]): number => Math.max(...loads) - Math.min(...loads);

/** Servers that have joined one after the other. */
const groups = fc
  .tuple(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 2, max: 9 }), fc.nat(2))
  .map(([count, servers, standbys]) => {
    let claims: Claim[] = [];
    while (claims.length < servers)
      claims = settled(count, [...claims, newcomer(claims.length, standbys)]);
    return { count, standbys, claims };
  });

it('spreads owners and standbys evenly, and then changes nothing', async () => {
  await fc.assert(
    fc.property(groups, ({ count, standbys, claims }) => {
      expect(spreadOf(claims.map(({ owned }) => owned.length))).toBeLessThanOrEqual(1);
      const copies = Math.min(standbys + 1, claims.length);
      expect(claims.flatMap(({ followed }) => followed)).toHaveLength(copies * count);
      for (const { followed } of claims)
        expect(followed.length).toBeLessThanOrEqual(
          Math.ceil((copies * count) / claims.length) + 2,
        );
      expect(round(count, claims)).toEqual(claims.map((it) => ({ ...it, epoch: it.epoch + 1 })));
    }),
  );
});

it('moves shares only to a newcomer, and only when it has caught up', async () => {
  await fc.assert(
    fc.property(groups, ({ count, standbys, claims }) => {
      const before = ownersIn(assignShares(count, claims));
      const more = [...claims, newcomer(99, standbys)];
      expect(ownersIn(assignShares(count, more))).toEqual(before);
      const after = ownersIn(assignShares(count, round(count, more)));
      expect(after.filter((owner, share) => ![before[share], 's99'].includes(owner))).toEqual([]);
    }),
  );
});

it('moves only the shares of a server that has died, to their standbys', async () => {
  await fc.assert(
    fc.property(groups, ({ count, standbys, claims }) => {
      const after = ownersIn(assignShares(count, claims.slice(1)));
      for (const [share, before] of assignShares(count, claims).shares.entries()) {
        const next = standbys > 0 ? before.standbys : after;
        expect(before.owner === 's0' ? next : [before.owner]).toContain(after[share]);
      }
    }),
  );
});

it('leaves its shares to a server that stops until another has read them', () => {
  const [leaving, staying] = settled(2, [newcomer(0, 0), newcomer(1, 0)]);
  const claims = [{ ...leaving!, isLeaving: true }, staying!];
  expect(ownersIn(assignShares(2, claims))).toEqual(['s0', 's1']);
  expect(ownersIn(assignShares(2, round(2, claims)))).toEqual(['s1', 's1']);
});

it('believes the newer of two claims', () => {
  const [frozen, other] = settled(1, [newcomer(0, 1), newcomer(1, 1)]);
  expect(frozen!.owned).toEqual([0]);
  expect(ownersIn(assignShares(1, [frozen!, ...settled(1, [other!])]))).toEqual(['s1']);
});

it("gives a room's share the room's partition of every topic", async () => {
  const counts = fc.integer({ min: 1, max: 24 });
  await fc.assert(
    fc.property(fc.string(), counts, counts, (room, shares, partitions) => {
      const [share, partition] = [partitionOfRoom(room, shares), partitionOfRoom(room, partitions)];
      expect(overlaps(share, shares, partition, partitions)).toBe(true);
    }),
  );
});
