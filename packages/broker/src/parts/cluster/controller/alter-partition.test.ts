import { ErrorCode, nodeId } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import {
  applyOps,
  imageOf,
  policyOf,
  WORDS,
  WORDS_ID,
  type Partition,
} from '../../../testing/image-of.ts';
import { decideAlterPartition } from './alter-partition.ts';

interface IsrRequest {
  readonly asker?: number;
  readonly askerEpoch?: number;
  readonly isr?: readonly (readonly [id: number, epoch: number])[];
  readonly leaderEpoch?: number;
  readonly partitionEpoch?: number;
  readonly recoveryState?: number;
  readonly partition?: number;
}

const BROKERS = [
  { id: 1 },
  { id: 2 },
  { id: 3, fenced: true },
  { id: 4, inControlledShutdown: true as const },
];

const alter = (known: Partition, request: IsrRequest) => {
  const image = imageOf([known], BROKERS);
  const decision = decideAlterPartition(
    {
      brokerId: request.asker ?? 1,
      brokerEpoch: request.askerEpoch ?? (request.asker ?? 1) * 100,
      topics: [
        {
          topicId: WORDS_ID,
          partitions: [
            {
              partitionIndex: request.partition ?? 0,
              leaderEpoch: request.leaderEpoch ?? 5,
              newIsr: [],
              newIsrWithEpochs: (
                request.isr ?? [
                  [1, 100],
                  [2, 200],
                ]
              ).map(([brokerId, brokerEpoch]) => ({ brokerId, brokerEpoch })),
              leaderRecoveryState: request.recoveryState ?? 0,
              partitionEpoch: request.partitionEpoch ?? 10,
            },
          ],
        },
      ],
    },
    image,
    policyOf(),
  );
  if (!decision.ok) return { errorCode: decision.errorCode, image };
  applyOps(image, decision.value.ops);
  return { ...decision.value.response.topics[0]!.partitions[0]!, image };
};

const KNOWN: Partition = { replicas: [1, 2, 3, 4], isr: [1], leader: 1 };

describe('a leader’s request for another ISR', () => {
  it('changes the ISR and returns the new registration', () => {
    const { image, ...answer } = alter(KNOWN, {});
    expect(answer).toMatchObject({
      errorCode: ErrorCode.NONE,
      leaderId: 1,
      leaderEpoch: 5,
      isr: [1, 2],
      partitionEpoch: 11,
    });
    expect(image.partition(WORDS, 0)).toMatchObject({
      isr: [1, 2],
      leaderEpoch: 5,
      partitionEpoch: 11,
    });
  });

  it('increases the partition epoch even if the ISR stays the same, so that abandoned requests are refused', () => {
    expect(alter(KNOWN, { isr: [[1, 100]] })).toMatchObject({
      errorCode: ErrorCode.NONE,
      partitionEpoch: 11,
    });
  });

  it.each<[string, IsrRequest, ErrorCode]>([
    ['an old epoch of the leading broker', { askerEpoch: 99 }, ErrorCode.STALE_BROKER_EPOCH],
    ['an unregistered broker', { asker: 9 }, ErrorCode.BROKER_ID_NOT_REGISTERED],
    ['an old leader epoch', { leaderEpoch: 4 }, ErrorCode.FENCED_LEADER_EPOCH],
    ['a future leader epoch', { leaderEpoch: 6 }, ErrorCode.NOT_CONTROLLER],
    ['a future partition epoch', { partitionEpoch: 11 }, ErrorCode.NOT_CONTROLLER],
    ['an old partition epoch', { partitionEpoch: 9 }, ErrorCode.INVALID_UPDATE_VERSION],
    ['a sender that is not the leader', { asker: 2 }, ErrorCode.INVALID_REQUEST],
    ['an ISR without the leader', { isr: [[2, 200]] }, ErrorCode.INVALID_REQUEST],
    [
      'an ISR with a broker twice',
      {
        isr: [
          [1, 100],
          [1, 100],
        ],
      },
      ErrorCode.INVALID_REQUEST,
    ],
    [
      'an ISR with a broker that has no replica',
      {
        isr: [
          [1, 100],
          [9, 900],
        ],
      },
      ErrorCode.INVALID_REQUEST,
    ],
    [
      'a recovery without an unclean election',
      { isr: [[1, 100]], recoveryState: 1 },
      ErrorCode.INVALID_REQUEST,
    ],
    [
      'an ISR with a fenced broker',
      {
        isr: [
          [1, 100],
          [3, 300],
        ],
      },
      ErrorCode.INELIGIBLE_REPLICA,
    ],
    [
      'an ISR with a broker that is about to stop',
      {
        isr: [
          [1, 100],
          [4, 400],
        ],
      },
      ErrorCode.INELIGIBLE_REPLICA,
    ],
    [
      'an ISR with an old broker epoch',
      {
        isr: [
          [1, 100],
          [2, 199],
        ],
      },
      ErrorCode.INELIGIBLE_REPLICA,
    ],
    ['an unknown partition', { partition: 7 }, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
  ])('is refused because of %s', (_, request, errorCode) => {
    const { image, ...answer } = alter(KNOWN, request);
    expect(answer.errorCode).toBe(errorCode);
    expect(image.partition(WORDS, 0)).toMatchObject({ isr: [1], partitionEpoch: 10 });
  });

  it('may complete a reassignment that moves the leadership to another broker', () => {
    const moving = {
      replicas: [2, 1],
      isr: [1],
      leader: 1,
      addingReplicas: [2],
      removingReplicas: [1],
    };
    const { image, errorCode } = alter(moving, {});
    expect(errorCode).toBe(ErrorCode.NEW_LEADER_ELECTED);
    expect(image.partition(WORDS, 0)).toMatchObject({
      replicas: [2],
      isr: [2],
      leader: nodeId(2),
      leaderEpoch: 6,
    });
  });

  it('ends the recovery after an unclean election', () => {
    const { image } = alter({ ...KNOWN, isRecovering: true }, {});
    expect(image.partition(WORDS, 0)).not.toHaveProperty('isRecovering');
  });
});
