/**
 * Sets up a leader and a follower for tests of the Fetch handler. The leader has many partitions, and the follower has
 * a fetch session.
 */
import { ManualClock } from '@odradek/ports/testing';
import { decode, encode, fetchRequest, leaderEpoch, nodeId } from '@odradek/protocol';
import type { PartitionAssignment, ReplicaCluster } from '@odradek/replication';
import { FetchSessions } from '../fetch/fetch-sessions.ts';
import { answerFetch } from '../handlers/01-fetch.ts';
import type { FetchResponse } from '../handlers/fetch-response.ts';
import type { RequestContext } from '../handlers/handler.ts';
import type { LeaderThrottle } from '../membership/replication.ts';
import { followerFetches } from '../parts/cluster/follower-fetches.ts';
import type { FetchServices } from '../services.ts';
import { openReplica } from './open-replica.ts';
import { batchOf } from './records.ts';
import { seededRandom } from './test-broker.ts';
import { settle } from './turns.ts';

export const LAG_MS = 2_000;
export const WAIT_MS = 500;
export const ASSIGNMENT: PartitionAssignment = {
  replicas: [1, 2].map(nodeId),
  isr: [1, 2].map(nodeId),
  leader: nodeId(1),
  leaderEpoch: leaderEpoch(1),
  partitionEpoch: 1,
};
const VERSION = 18;
const TOPIC_ID = 'a'.repeat(32);
const UNTHROTTLED = { leader: { isThrottled: () => false } } as unknown as LeaderThrottle;
const CONTEXT = {
  apiVersion: VERSION,
  member: nodeId(2),
  onClosed: () => () => {},
} as unknown as RequestContext;

/** Broker 1 leads `count` empty partitions. Broker 2 has fetched them, and the leader has answered. */
export const fetchedLeader = async (count: number) => {
  const clock = new ManualClock();
  const follower = { brokerEpoch: 7, sessionId: 0, sessionEpoch: 0, maxBytes: 1_000_000 };
  const proposedIsrs: number[][] = [];
  const cluster: ReplicaCluster = {
    clock,
    lagTimeMaxMs: () => LAG_MS,
    broker: () => ({
      brokerEpoch: follower.brokerEpoch,
      isFenced: false,
      isShuttingDown: false,
      isHidden: false,
      rack: null,
    }),
    proposeIsr: ({ isr }) => void proposedIsrs.push(isr.map((it) => it.brokerId)),
  };
  const opened = await Promise.all(
    Array.from({ length: count }, () =>
      openReplica('words', new ManualClock(), undefined, { cluster }),
    ),
  );
  const replicas = opened.map((it) => it.replica);
  for (const replica of replicas) replica.lead(ASSIGNMENT);
  const topic = { name: 'words', partitions: replicas.map(() => ASSIGNMENT) };
  const broker = {
    clock,
    followerFetches: followerFetches(UNTHROTTLED),
    fetchSessions: new FetchSessions(10, clock, seededRandom(1)),
    image: { topicsById: new Map([[TOPIC_ID, topic]]), brokers: new Map(), hidden: new Set() },
    replicas: { get: (_: string, partition: number) => replicas[partition] },
    access: { readableTopics: () => undefined },
    settings: { broker: { 'fetch.max.bytes': Infinity, 'replica.selector.class': '' } },
    budget: { mayWait: true, reserveResponse: (bytes: number) => bytes, releaseResponse() {} },
  } as unknown as FetchServices;

  /** Sends a request with the given fetch offsets, by partition. `answer` is set when the response arrives. */
  const send = async (offsets: Record<number, number> = {}, forgotten: number[] = []) => {
    const partitions = Object.entries(offsets).map(([partition, fetchOffset]) => ({
      partition: Number(partition),
      fetchOffset,
      currentLeaderEpoch: ASSIGNMENT.leaderEpoch,
      partitionMaxBytes: 1_000_000,
    }));
    const chunks = encode(fetchRequest, VERSION, {
      replicaState: { replicaId: 2, replicaEpoch: follower.brokerEpoch },
      maxWaitMs: WAIT_MS,
      minBytes: 1,
      maxBytes: follower.maxBytes,
      sessionId: follower.sessionId,
      sessionEpoch: follower.sessionEpoch++,
      topics: [{ topicId: TOPIC_ID, partitions }],
      forgottenTopicsData: [{ topicId: TOPIC_ID, partitions: forgotten }],
    } as never);
    const request = decode(fetchRequest, VERSION, Uint8Array.from(chunks.flatMap((it) => [...it])));
    const sent: { answer?: FetchResponse['responses'][number]['partitions'] } = {};
    void Promise.resolve(answerFetch(broker, request, CONTEXT)).then((response) => {
      follower.sessionId = response.sessionId!;
      sent.answer = response.responses.flatMap((it) => it.partitions);
    });
    await settle();
    return sent;
  };
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    await settle();
  };
  /** Sends a request, and waits for as long as the leader may hold it. */
  const poll = async (offsets?: Record<number, number>, forgotten?: number[]) => {
    const sent = await send(offsets, forgotten);
    await pass(WAIT_MS);
    return sent.answer;
  };
  const append = async (partition: number): Promise<void> => {
    replicas[partition]!.append({ records: batchOf(['a']), acks: 1, origin: 'client' }, () => {});
    await settle();
  };
  await poll(Object.fromEntries(replicas.map((_, partition) => [partition, 0])));
  return { replicas, follower, proposedIsrs, send, poll, pass, append };
};
