/**
 * Measures how fast requests are handled by the group coordinator, the metadata quorum and the controller, without disk
 * and network. `npm run test:system` only prints the times. `npm run campaign -- --only timings` compares them with limits.
 */
import { ErrorCode, nodeId, utf8Encode } from '@odradek/protocol';
import { seededRandom } from '@odradek/ports/testing';
import { createMemoryVolume } from '@odradek/storage/memory';
import { expect, it } from 'vitest';
import { brokerLeaves } from '../../packages/broker/src/controller/broker-changes.ts';
import { imageOf, policyOf } from '../../packages/broker/src/testing/image-of.ts';
import { FakeBroker } from '../../packages/coordinator/src/testing/fake-broker.ts';
import { subscriptionTo } from '../../packages/coordinator/src/testing/test-consumer.ts';
import { startLoneMember } from '../../packages/quorum/src/testing/lone-member.ts';
import { expectWithin } from '../support/timing.ts';

/** The fastest of several attempts counts, because other programs can slow an attempt down. */
const TRIES = 3;

const fastestMs = async (work: (attempt: number) => unknown): Promise<number> => {
  let fastest = Infinity;
  for (let attempt = 0; attempt < TRIES; attempt++) {
    const startedMs = performance.now();
    await work(attempt);
    fastest = Math.min(fastest, performance.now() - startedMs);
  }
  return fastest;
};

it('a group coordinator answers 30,000 heartbeats within the time limit', async () => {
  const broker = await FakeBroker.start(seededRandom(1), { initialRebalanceDelayMs: 0 });
  const groupId = 'readers';
  const context = { apiVersion: 3, clientId: 'reader', clientHost: '/127.0.0.1' };
  const names = { groupInstanceId: null, protocolType: 'consumer' };
  const joining = broker.coordinator.joinGroup(
    {
      groupId,
      ...names,
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 60_000,
      memberId: '',
      protocols: [{ name: 'range', metadata: subscriptionTo('words') }],
      reason: null,
    },
    context,
  );
  await broker.clock.advance(1);
  const { memberId, generationId } = await joining;
  const request = { groupId, memberId, generationId: generationId!, groupInstanceId: null };
  const assignments = [{ memberId, assignment: Uint8Array.of(1) }];
  await broker.coordinator.syncGroup(
    { ...request, protocolType: null, protocolName: null, assignments },
    context,
  );
  const tookMs = await fastestMs(() => {
    for (let count = 0; count < 30_000; count++) broker.coordinator.heartbeat(request);
  });
  expect(broker.coordinator.heartbeat(request).errorCode).toBe(ErrorCode.NONE);
  expectWithin('30,000 heartbeats', tookMs, 100);
});

it('a metadata quorum of one voter commits 5,000 changes within the time limit', async () => {
  const volume = createMemoryVolume({ random: seededRandom(1) });
  const { member } = await startLoneMember(volume);
  const tookMs = await fastestMs(async (attempt) => {
    const answers = await Promise.all(
      Array.from({ length: 5_000 }, (_, n) =>
        member.propose([{ op: 'create', path: `/${attempt}-${n}`, value: utf8Encode('') }]),
      ),
    );
    expect(answers.every((it) => it.status === 'committed')).toBe(true);
  });
  expectWithin('5,000 metadata changes', tookMs, 1_000);
});

it('the controller chooses new leaders for 3,000 partitions within the time limit', async () => {
  const orders = [
    [1, 2, 3],
    [2, 3, 1],
    [3, 1, 2],
  ];
  const image = imageOf(Array.from({ length: 3_000 }, (_, i) => ({ replicas: orders[i % 3]! })));
  const tookMs = await fastestMs(() => {
    expect(brokerLeaves(image, policyOf(), nodeId(2))).toHaveLength(3_000);
  });
  expectWithin('new leaders for 3,000 partitions', tookMs, 1_000);
});
