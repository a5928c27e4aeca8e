/** Tests what the controller does when a broker reports that the log of a replica has failed, or is available again. */
import { ErrorCode, type Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import {
  applyOps,
  imageOf,
  policyOf,
  WORDS,
  WORDS_ID,
  type Partition,
} from '../../../testing/image-of.ts';
import { decideDirectories, LOST_DIRECTORY } from './replica-directories.ts';

const OWN = 'disk 1' as Uuid;

/** Broker 1 reports its replica in this directory (AssignReplicasToDirs). */
const report = (
  known: Partition,
  directory: Uuid,
  { brokerEpoch = 100, topicId = WORDS_ID, partition = 0, min = 2 } = {},
) => {
  const image = imageOf([known]);
  const decision = decideDirectories(
    {
      brokerId: 1,
      brokerEpoch,
      directories: [
        { id: directory, topics: [{ topicId, partitions: [{ partitionIndex: partition }] }] },
      ],
    },
    image,
    policyOf(min),
  );
  if (!decision.ok) return { errorCode: decision.errorCode };
  applyOps(image, decision.value.ops);
  const { errorCode } = decision.value.response.directories[0]!.topics[0]!.partitions[0]!;
  return { errorCode, opCount: decision.value.ops.length, next: image.partition(WORDS, 0)! };
};

describe('a broker that reports a lost replica', () => {
  it('leaves the ISR, and another in-sync replica leads', () => {
    const { errorCode, next } = report({}, LOST_DIRECTORY);
    expect(errorCode).toBe(ErrorCode.NONE);
    expect(next).toMatchObject({ leader: 2, isr: [2, 3], offline: [1], leaderEpoch: 6 });
  });

  it('is not eligible, even if too few replicas are in sync', () => {
    const { next } = report({ isr: [1, 2] }, LOST_DIRECTORY);
    expect(next).toMatchObject({ leader: 2, isr: [2], offline: [1], lastKnownElr: [1] });
    expect(next).not.toHaveProperty('elr');
    const { next: leaderless } = report({ isr: [1] }, LOST_DIRECTORY, { min: 1 });
    expect(leaderless).toMatchObject({ leader: -1, isr: [], offline: [1], lastKnownLeader: 1 });
  });

  it('changes nothing with a second report', () => {
    expect(report({ isr: [2, 3], leader: 2, offline: [1] }, LOST_DIRECTORY).opCount).toBe(0);
  });
});

describe('a broker that reports a replica in its own directory', () => {
  it('has to catch up in a new leader epoch', () => {
    const lost = { isr: [2], leader: 2, offline: [1], lastKnownElr: [1] };
    const { next } = report(lost, OWN);
    expect(next).toMatchObject({ leader: 2, isr: [2], leaderEpoch: 6 });
    expect(next).not.toHaveProperty('offline');
    expect(next).not.toHaveProperty('lastKnownElr');
    expect(report({}, OWN).opCount).toBe(0);
  });
});

describe('a report of directories', () => {
  it('is refused with an old broker epoch, for an unknown replica, and with an unknown directory', () => {
    expect(report({}, LOST_DIRECTORY, { brokerEpoch: 99 }).errorCode).toBe(
      ErrorCode.STALE_BROKER_EPOCH,
    );
    const other = 'fedcba9876543210fedcba9876543210' as Uuid;
    expect(report({}, LOST_DIRECTORY, { topicId: other }).errorCode).toBe(
      ErrorCode.UNKNOWN_TOPIC_ID,
    );
    expect(report({}, LOST_DIRECTORY, { partition: 7 }).errorCode).toBe(
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    );
    expect(report({ replicas: [2, 3] }, LOST_DIRECTORY).errorCode).toBe(
      ErrorCode.NOT_LEADER_OR_FOLLOWER,
    );
    expect(report({}, other)).toMatchObject({ errorCode: ErrorCode.INVALID_REQUEST, opCount: 0 });
  });
});
