/**
 * Tests how a broker relays client requests to another broker that clients cannot reach directly, such as one in a
 * browser tab.
 */
import { ErrorCode, nodeId } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { produce } from '../../handlers/00-produce.ts';
import { listOffsets } from '../../handlers/02-list-offsets.ts';
import { NO_RESPONSE } from '../../handlers/handler.ts';
import type { Peers } from './peers/peers.ts';
import { WORDS, WORDS_ID, imageOf } from '../../testing/image-of.ts';
import { batchOf, valuesIn } from '../../testing/records.ts';
import { Relay } from './relay.ts';
import { RequestNotSentError, PeerError } from '../../membership/peer-requests.ts';

const TAB = nodeId(4);

/**
 * Creates the relay of a broker that leads partition 0. Partitions 1 and 2 are led by a broker in a browser tab, which
 * clients cannot reach. So the relay has to forward the requests for these partitions.
 */
const relayed = (answer: (body: Record<string, unknown>) => unknown) => {
  const asked: { to: number; body: Record<string, unknown> }[] = [];
  const ask = async (to: number, _: unknown, body: Record<string, unknown>): Promise<unknown> => {
    asked.push({ to, body });
    return answer(body);
  };
  const relay = new Relay({
    nodeId: nodeId(1),
    image: imageOf(
      [{ leader: 1 }, { leader: TAB, replicas: [TAB] }, { leader: TAB, replicas: [TAB] }],
      [{ id: 1 }, { id: 4, listeners: [] }],
    ),
    peers: { ask } as unknown as Pick<Peers, 'ask'>,
  });
  return { relay, asked };
};

const producing = (partitions: readonly number[], acks = -1) => ({
  transactionalId: null,
  acks,
  timeoutMs: 1_000,
  topicData: [
    {
      name: WORDS,
      topicId: WORDS_ID,
      partitionData: partitions.map((index) => ({ index, records: batchOf([`to ${index}`]) })),
    },
  ],
});

type Produced = ReturnType<typeof producing>;
const answered = (body: unknown, baseOffset: number) => ({
  throttleTimeMs: 0,
  responses: (body as Produced).topicData.map(({ name, partitionData }) => ({
    name,
    partitionResponses: partitionData.map(({ index }) => ({ index, errorCode: 0, baseOffset })),
  })),
});
const partitionsIn = (answer: unknown) =>
  (answer as ReturnType<typeof answered>).responses
    .flatMap((it) => it.partitionResponses)
    .map((it) => [it.index, it.errorCode, it.baseOffset]);

describe('a client request', () => {
  it('is relayed to a leader that clients cannot reach, and this broker answers for its own partitions', async () => {
    const { relay, asked } = relayed((body) => answered(body, 70));
    const request = producing([0, 1, 2]);
    const frames = request.topicData[0]!.partitionData.map((it) => it.records);
    const answer = relay.answer(produce, 9, request, (own) => answered(own, 5));
    // The buffer is now used for the next request.
    for (const frame of frames) frame.fill(0);
    // One entry for the topic, although its partitions have several leaders.
    expect((await answer) as object).toMatchObject({ responses: [{ name: WORDS }] });
    expect(partitionsIn(await answer)).toEqual([
      [0, 0, 5],
      [1, 0, 70],
      [2, 0, 70],
    ]);
    const [{ to, body }] = asked as unknown as [{ to: number; body: Produced }];
    const brought = body.topicData[0]!.partitionData.map((it) => valuesIn(it.records));
    expect([asked.length, to, brought]).toEqual([1, TAB, [['to 1'], ['to 2']]]);
  });

  it('is not relayed if this broker is the leader', () => {
    const { relay } = relayed(() => undefined);
    const answerLocally = () => {
      throw new Error('asked here');
    };
    expect(relay.answer(produce, 9, producing([0]), answerLocally)).toBeUndefined();
    const target = { topic: WORDS, topicId: null, fetchOffset: 0, maxBytes: 1 };
    const epochs = { currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: -1 };
    expect(relay.partition({ ...target, ...epochs, partition: 0 })).toBeUndefined();
    expect(relay.partition({ ...target, ...epochs, partition: 1 })).toMatchObject({ partition: 1 });
  });

  it('has no response with acks=0, although the leader sends one', async () => {
    const { relay, asked } = relayed((body) => answered(body, 1));
    const own = () => NO_RESPONSE;
    expect(await relay.answer(produce, 9, producing([1], 0), own)).toBe(NO_RESPONSE);
    expect(await relay.answer(produce, 9, producing([0, 1], 0), own)).toBe(NO_RESPONSE);
    expect(asked.map(({ body }) => body['acks'])).toEqual([1, 1]);
  });

  it.each([
    [
      'has not received the request',
      new RequestNotSentError('away'),
      ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ],
    ['may have handled the request', new PeerError('late'), ErrorCode.REQUEST_TIMED_OUT],
  ])('fails for each partition if the leader %s', async (_, error, errorCode) => {
    const { relay } = relayed(() => {
      throw error;
    });
    const nothing = () => undefined;
    expect(partitionsIn(await relay.answer(produce, 9, producing([2]), nothing))).toEqual([
      [2, errorCode, -1],
    ]);
    const asked = { topics: [{ name: WORDS, partitions: [{ partitionIndex: 1, timestamp: -1 }] }] };
    expect(await relay.answer(listOffsets, 5, asked, nothing)).toEqual({
      topics: [{ name: WORDS, partitions: [{ partitionIndex: 1, errorCode }] }],
    });
  });
});
