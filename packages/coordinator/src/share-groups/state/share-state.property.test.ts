/**
 * Tests the share coordinator with random requests and restarts, and with a log that sometimes refuses appends. After a
 * restart, each share partition must have the same state as before, even if old records were pruned from the log. The
 * restored state must include every successful write.
 */
import { runs } from '@odradek/ports/testing';
import { ErrorCode } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { DeliveryState } from '../partitions/persister.ts';
import { ShareStateClient } from './state-client.ts';
import { FakeShareStateHost } from './testing/fake-share-state-host.ts';

const TOPIC = '11111111111111111111111111111111' as Uuid;
const PARTITIONS = 3;
const { AVAILABLE, ACKNOWLEDGED, ARCHIVED } = DeliveryState;

const partition = fc.nat(PARTITIONS - 1);
const step = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      do: fc.constant('write' as const),
      partition,
      startOffset: fc.nat(40),
      first: fc.nat(40),
      length: fc.integer({ min: 1, max: 10 }),
      deliveryState: fc.constantFrom(AVAILABLE, ACKNOWLEDGED, ARCHIVED),
      deliveryCount: fc.integer({ min: 1, max: 3 }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('delete' as const), partition }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('initialize' as const), partition }) },
  { weight: 3, arbitrary: fc.constant({ do: 'restart' as const }) },
  { weight: 3, arbitrary: fc.constant({ do: 'advance' as const }) },
  { weight: 2, arbitrary: fc.constant({ do: 'refuse' as const }) },
  { weight: 4, arbitrary: fc.constant({ do: 'accept' as const }) },
);

it('is the same after a restart', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 60 }), async (steps) => {
      const host = await FakeShareStateHost.start({
        topicPartitions: 2,
        pruneIntervalMs: 1_000,
        coldSnapshotIntervalMs: 2_000,
      });
      host.topics.set(TOPIC, PARTITIONS);
      const client = new ShareStateClient({
        clock: host.clock,
        coordinatorOf: async () => host.coordinator,
      });
      const keyOf = (index: number) => ({ groupId: 'workers', topicId: TOPIC, partition: index });
      /** The client repeats refused requests, so its answer needs time. */
      const outcomeOf = async <Outcome>(request: Promise<Outcome>): Promise<Outcome> => {
        let outcome: Outcome | undefined;
        void request.then((it) => (outcome = it));
        for (let turn = 0; outcome === undefined && turn < 60; turn++)
          await host.clock.advance(turn === 0 ? 0 : 1_000);
        return outcome!;
      };
      const readAll = async (): Promise<unknown[]> => {
        const states: unknown[] = [];
        for (let index = 0; index < PARTITIONS; index++)
          states.push(await outcomeOf(client.read(keyOf(index), -1)));
        return states;
      };
      let epoch = 1;
      for (let index = 0; index < PARTITIONS; index++)
        await outcomeOf(client.initialize(keyOf(index), epoch, -1));
      for (const it of steps) {
        if (it.do === 'write') {
          const { startOffset, first, length, deliveryState, deliveryCount } = it;
          const written = await outcomeOf(
            client.write(keyOf(it.partition), {
              stateEpoch: epoch,
              leaderEpoch: 0,
              startOffset,
              deliveryCompleteCount: 0,
              batches: [
                {
                  firstOffset: first,
                  lastOffset: first + length - 1,
                  deliveryState,
                  deliveryCount,
                },
              ],
            }),
          );
          if (written !== ErrorCode.NONE) continue;
          const { state } = await outcomeOf(client.read(keyOf(it.partition), -1));
          expect(state!.startOffset).toBe(startOffset);
          const last = first + length - 1;
          const found = state!.batches.find((b) => b.firstOffset <= last && last <= b.lastOffset);
          if (last >= startOffset) expect(found).toMatchObject({ deliveryState, deliveryCount });
        } else if (it.do === 'delete') await outcomeOf(client.delete(keyOf(it.partition)));
        else if (it.do === 'initialize')
          await outcomeOf(client.initialize(keyOf(it.partition), ++epoch, -1));
        else if (it.do === 'advance') await host.clock.advance(2_500);
        else if (it.do === 'refuse') host.appends = { refuse: ErrorCode.NOT_ENOUGH_REPLICAS };
        else if (it.do === 'accept') host.appends = 'commit';
        else {
          const before = await readAll();
          await host.restart();
          expect(await readAll()).toEqual(before);
        }
      }
    }),
    { numRuns: runs(40) },
  );
});
