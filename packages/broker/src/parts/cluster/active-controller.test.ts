/**
 * Tests that the controller fences a broker if, and only if, the broker has stopped sending heartbeats. This must hold
 * even if the controller's process is suspended for a while, or if its timers always fire late.
 */
import { silentLogger } from '@odradek/ports';
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import { nodeId, type Uuid } from '@odradek/protocol';
import type { QuorumMember } from '@odradek/quorum';
import { expect, it } from 'vitest';
import { ClusterController } from './controller/cluster-controller.ts';
import { policyOf } from '../../testing/image-of.ts';
import { MetadataLog } from '../../testing/small-cluster/metadata-log.ts';
import { settle } from '../../testing/turns.ts';
import { ActiveController } from './active-controller.ts';

const SESSION_MS = 9_000;

/** Starts a controller with a simulated metadata quorum, which commits every change that the controller proposes. */
const acting = async () => {
  const metadata = new MetadataLog();
  const clock = new ManualClock();
  const quorum = {
    snapshot: { role: 'leader', epoch: 1 },
    acceptsProposals: true,
    subscribe: () => () => {},
    propose: metadata.propose.bind(metadata),
  } as unknown as QuorumMember;
  const controller = new ClusterController({
    quorum,
    image: metadata.image,
    policy: policyOf(),
    clock,
    random: seededRandom(1),
    heartbeatTimes: () => ({ sessionTimeoutMs: SESSION_MS, linkLossTimeoutMs: 300 }),
    metadataOffset: () => metadata.endOffset,
  });
  const active = new ActiveController({
    quorum,
    image: metadata.image,
    controller,
    clock,
    logger: silentLogger,
    formatCluster: async () => {},
    unreachable: () => [],
  });
  await settle();
  const epochs = new Map<number, number>();
  const beat = async (...ids: number[]): Promise<void> => {
    for (const id of ids)
      await controller.heartbeat({
        nodeId: nodeId(id),
        brokerEpoch: epochs.get(id)!,
        currentMetadataOffset: metadata.endOffset,
        wantFence: false,
        wantShutDown: false,
      });
  };
  for (const id of [1, 2, 3]) {
    const registered = await controller.register({
      nodeId: nodeId(id),
      directoryId: `disk ${id}` as Uuid,
      processId: `process ${id}` as Uuid,
      listeners: [],
      rack: null,
      previousBrokerEpoch: -1,
    });
    if (registered.ok) epochs.set(id, registered.value);
    await beat(id);
  }
  /** Advances the clock, and runs everything that becomes due. */
  const pass = async (ms: number): Promise<void> => {
    for (const endMs = clock.monotonicMs() + ms; clock.monotonicMs() < endMs;) {
      clock.advance(50);
      await settle();
    }
  };
  const fenced = (): number[] =>
    [...metadata.image.brokers.values()].filter((it) => it.fenced).map((it) => it.nodeId);
  return { active, clock, beat, pass, fenced };
};

it('the controller fences a broker whose session ends', async () => {
  const { active, beat, pass, fenced } = await acting();
  await pass(SESSION_MS / 2);
  await beat(1, 3);
  await pass(SESSION_MS / 2 + 1_000);
  expect(fenced()).toEqual([2]);
  active.stop();
});

it('a controller whose process was suspended handles the waiting heartbeats before it fences silent brokers', async () => {
  const { active, clock, beat, pass, fenced } = await acting();
  await pass(2_000);
  clock.suspend(60_000);
  await settle();
  expect(fenced()).toEqual([]);
  await beat(1, 3);
  await pass(1_000);
  expect(fenced()).toEqual([2]);
  active.stop();
});

it('a controller that is always late fences silent brokers, too', async () => {
  const { active, clock, beat, fenced } = await acting();
  for (let n = 0; n < 20; n++) {
    clock.suspend(2_000);
    await settle();
    await beat(1, 3);
  }
  expect(fenced()).toEqual([2]);
  active.stop();
});
