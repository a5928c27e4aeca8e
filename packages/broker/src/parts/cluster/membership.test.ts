/** Tests the timing of the heartbeats that a broker sends to the controller. */
import { silentLogger } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { ErrorCode, nodeId, type Uuid } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { settle } from '../../testing/turns.ts';
import type { ControllerProxy } from './controller-proxy.ts';
import { OWN_SOFTWARE } from '../../features/software.ts';
import { Membership } from './membership.ts';

const INTERVAL_MS = 2_000;

/** Heartbeats are answered by `ask`. */
const membershipWith = (clock: ManualClock, ask: () => Promise<void>): Membership =>
  new Membership({
    nodeId: nodeId(1),
    clusterId: () => 'c',
    directoryId: 'disk 1' as Uuid,
    processId: 'process 1' as Uuid,
    rack: null,
    software: OWN_SOFTWARE,
    previousBrokerEpoch: -1,
    proxy: {
      askUntilAnswered: async () => ({ errorCode: ErrorCode.NONE, brokerEpoch: 7 }),
      ask: async () => {
        await ask();
        return { errorCode: ErrorCode.NONE, isFenced: false, shouldShutDown: false };
      },
    } as unknown as ControllerProxy,
    clock,
    logger: silentLogger,
    heartbeatIntervalMs: () => INTERVAL_MS,
    sessionTimeoutMs: () => 9_000,
    registeredAddresses: () => undefined,
    isWithoutMajority: () => false,
    isBehind: () => false,
    metadataOffset: () => 0,
  });

it('a broker sends a heartbeat at once when its connection to the controller breaks, and then at the usual interval', async () => {
  const clock = new ManualClock();
  const beats: number[] = [];
  const membership = membershipWith(clock, async () => void beats.push(clock.monotonicMs()));
  membership.heartbeatNow();
  await settle();
  expect(beats).toEqual([]);
  await membership.register([]);
  await settle();
  clock.advance(500);
  membership.heartbeatNow();
  await settle();
  expect(beats).toEqual([0, 500]);
  clock.advance(INTERVAL_MS);
  await settle();
  expect(beats).toEqual([0, 500, 500 + INTERVAL_MS]);
  membership.stop();
});

it('a heartbeat that is requested during another one follows at once', async () => {
  const clock = new ManualClock();
  const answers: (() => void)[] = [];
  const membership = membershipWith(clock, () => new Promise((resolve) => answers.push(resolve)));
  await membership.register([]);
  await settle();
  expect(answers).toHaveLength(1);
  membership.heartbeatNow();
  await settle();
  expect(answers).toHaveLength(1);
  answers[0]!();
  await settle();
  clock.advance(0);
  await settle();
  expect(answers).toHaveLength(2);
  membership.stop();
});
