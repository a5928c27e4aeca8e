/**
 * Tests a share group with random events: members come and go, the group coordinator restarts, and writing to the
 * coordinator's log fails for a while. These invariants must always hold:
 *
 * - After a restart the group is the same as before.
 * - A partition is assigned to a member only if the share coordinator has a state for this partition.
 * - When the log can be written again, all partitions are assigned, and each member gets about the same number of
 *   partitions.
 */
import { runs } from '@odradek/ports/testing';
import { ErrorCode } from '@odradek/protocol';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { FakeShareBroker, TestShareMember } from './testing/fake-share-broker.ts';

const MEMBERS = 6;
const GROUP = 'workers';

const member = fc.nat(MEMBERS - 1);
const step = fc.oneof(
  { weight: 10, arbitrary: fc.record({ do: fc.constant('heartbeat' as const), member }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('leave' as const), member }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('vanish' as const), member }) },
  {
    weight: 4,
    arbitrary: fc.record({
      do: fc.constant('advance' as const),
      ms: fc.constantFrom(300, 1_000, 20_000),
    }),
  },
  { weight: 1, arbitrary: fc.constant({ do: 'grow' as const }) },
  { weight: 2, arbitrary: fc.constant({ do: 'restart' as const }) },
  { weight: 1, arbitrary: fc.constant({ do: 'refuse' as const }) },
  { weight: 3, arbitrary: fc.constant({ do: 'accept' as const }) },
);

it('keeps its members and balances their partitions', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 50 }), async (steps) => {
      const broker = await FakeShareBroker.start();
      const members = Array.from(
        { length: MEMBERS },
        (_, at) => new TestShareMember(broker, `m-${at}`),
      );
      const present = new Set<TestShareMember>();
      let partitions = 4;

      /** Like a client, a member that is fenced or unknown joins again. */
      const heartbeats = async (from: Iterable<TestShareMember>): Promise<void> => {
        const sent = [...from].map((it) => [it, it.heartbeat()] as const);
        for (let turn = 0; turn < 3; turn++) await broker.clock.advance(turn === 0 ? 0 : 1_500);
        for (const [it, answered] of sent) {
          if ((await answered) === ErrorCode.NONE) {
            for (const [topicId, indexes] of it.assigned ?? [])
              for (const index of indexes) {
                const key = { groupId: GROUP, topicId, partition: index };
                const { errorCode } = await broker.groups.services.states.summary(key);
                expect(errorCode).toBe(ErrorCode.NONE);
              }
          } else it.epoch = 0;
        }
      };
      /** Without the order of the members, which may change when a change is undone. */
      const snapshot = (): unknown => {
        const state = broker.groups.get(GROUP)?.state;
        return (
          state && [
            state.epoch,
            state.targetEpoch,
            ...[...state.members].sort(([a], [b]) => (a < b ? -1 : 1)),
            ...[...state.assignments].sort(([a], [b]) => (a < b ? -1 : 1)),
            state.stored,
          ]
        );
      };

      for (const it of steps) {
        if (it.do === 'heartbeat') {
          present.add(members[it.member]!);
          await heartbeats([members[it.member]!]);
        } else if (it.do === 'leave') {
          await members[it.member]!.leave();
          members[it.member]!.epoch = 0;
          present.delete(members[it.member]!);
        } else if (it.do === 'vanish') present.delete(members[it.member]!);
        else if (it.do === 'advance') await broker.clock.advance(it.ms);
        else if (it.do === 'grow') broker.setTopic('orders', ++partitions);
        else if (it.do === 'refuse') broker.appends = { refuse: ErrorCode.NOT_ENOUGH_REPLICAS };
        else if (it.do === 'accept') broker.appends = 'commit';
        else {
          await broker.clock.advance(0);
          const before = snapshot();
          await broker.restart();
          expect(snapshot()).toEqual(before);
        }
      }

      broker.appends = 'commit';
      // Longer than a session, so that the vanished members are gone.
      for (let round = 0; round < 20; round++) {
        await broker.clock.advance(1_000);
        await heartbeats(present);
      }
      if (present.size === 0) return;
      const loads = [...present].map((it) => it.partitions().length);
      expect(Math.max(...loads) - Math.min(...loads)).toBeLessThanOrEqual(1);
      const all = new Set([...present].flatMap((it) => it.partitions()));
      expect(all.size).toBe(partitions);
    }),
    { numRuns: runs(40) },
  );
});
