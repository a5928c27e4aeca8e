/** Tests how a consumer in a group commits offsets, and how it gets and loses partitions. */
import { describe, expect, it } from 'vitest';
import { ErrorCode } from '@odradek/protocol';
import { Cluster } from '../cluster/cluster.ts';
import { BrokerError, CommitFailed } from '../errors/errors.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { settingsOf } from './consumer-options.ts';
import type { ConsumerOptions } from './consumer-options.ts';
import { encodeSubscription } from './consumer-protocol.ts';
import { ConsumerGroup } from './consumer-group.ts';
import { ConsumerState } from './consumer-state.ts';
import { TopicWatch } from './topic-watch.ts';

const PARTITION = { topic: 't', partition: 0 };

/**
 * Creates a consumer group on a fake broker. The tested consumer is the leader of the group. For each topic in
 * `others`, the group has another member that has subscribed to this topic.
 */
async function setUp(options: ConsumerOptions = {}, others: readonly string[] = []) {
  const broker = new FakeBroker();
  broker.createTopic('t', 1);
  const cluster = new Cluster(broker.host, { bootstrap: [{ host: 'fake', port: 9092 }] });
  const consumerState = new ConsumerState(cluster, settingsOf({ autoCommit: false, ...options }));
  const topics = new TopicWatch(consumerState);
  const group = new ConsumerGroup(consumerState, topics, 'g');
  const coordinator = { beat: ErrorCode.NONE as ErrorCode, holdsJoin: false, generation: 0 };
  const commits: ((errorCode: ErrorCode) => void)[] = [];
  /** The generation of each commit. */
  const generations: number[] = [];
  const member = (memberId: string, topic: string) => ({
    memberId,
    groupInstanceId: null,
    metadata: encodeSubscription({
      topics: [topic],
      userData: null,
      owned: [],
      generation: -1,
      rackId: null,
    }),
  });
  const answer = async (
    name: string,
    body: { assignments: { assignment: Uint8Array }[]; generationIdOrMemberEpoch: number },
  ) => {
    if (name === 'Heartbeat') return { errorCode: coordinator.beat };
    if (name === 'OffsetCommit') {
      generations.push(body.generationIdOrMemberEpoch);
      return new Promise((resolve) =>
        commits.push((errorCode) =>
          resolve({ topics: [{ name: 't', partitions: [{ partitionIndex: 0, errorCode }] }] }),
        ),
      );
    }
    if (name === 'SyncGroup')
      return { errorCode: ErrorCode.NONE, assignment: body.assignments[0]!.assignment };
    if (name !== 'JoinGroup') return { errorCode: ErrorCode.NONE };
    if (coordinator.holdsJoin) return new Promise(() => {});
    coordinator.beat = ErrorCode.NONE;
    coordinator.generation += 1;
    return {
      errorCode: ErrorCode.NONE,
      memberId: 'me',
      leader: 'me',
      generationId: coordinator.generation,
      protocolName: 'cooperative-sticky',
      members: [member('me', 't'), ...others.map((topic) => member(`of ${topic}`, topic))],
    };
  };
  Object.assign(group.coordinator, {
    find: () => Promise.resolve(1),
    ask: ({ request }: { request: { info: { name: string } } }, body: never) =>
      answer(request.info.name.replace(/Request$/, ''), body),
  });
  group.subscribe(['t']);
  await broker.clock.advance(100);
  return { broker, consumerState, group, coordinator, commits, generations };
}

describe('a consumer in a group', () => {
  it('keeps its partitions when a commit of the previous generation fails', async () => {
    const { broker, consumerState, group, coordinator, commits } = await setUp();
    const state = consumerState.find(PARTITION);
    expect(state?.isAssigned).toBe(true);
    const committed = group.commit([{ ...PARTITION, offset: 1 }]).catch((error: unknown) => error);
    await broker.clock.advance(0);
    coordinator.beat = ErrorCode.REBALANCE_IN_PROGRESS;
    await broker.clock.advance(3100);
    expect(group.membership?.identity.generation).toBe(2);
    commits[0]!(ErrorCode.ILLEGAL_GENERATION);
    expect(await committed).toBeInstanceOf(CommitFailed);
    expect(consumerState.find(PARTITION)).toBe(state);
    expect(state?.isAssigned).toBe(true);
  });

  it('loses its partitions when a commit of the current generation fails', async () => {
    const { broker, consumerState, group, coordinator, commits } = await setUp();
    const committed = group.commit([{ ...PARTITION, offset: 1 }]).catch((error: unknown) => error);
    await broker.clock.advance(0);
    coordinator.holdsJoin = true;
    commits[0]!(ErrorCode.ILLEGAL_GENERATION);
    expect(await committed).toBeInstanceOf(CommitFailed);
    expect(consumerState.assignment).toEqual([]);
  });

  it('waits for a pending automatic commit before it sends a commit of the program', async () => {
    const { broker, consumerState, group, commits } = await setUp({ autoCommit: true });
    const state = consumerState.find(PARTITION)!;
    state.moveTo(10);
    await broker.clock.advance(5000);
    expect(commits).toHaveLength(1);
    const committed = group.commit([{ ...PARTITION, offset: 20 }]);
    await broker.clock.advance(100);
    // If the first commit were repeated later, it would overwrite the second one.
    expect(commits).toHaveLength(1);
    commits[0]!(ErrorCode.NONE);
    await broker.clock.advance(0);
    commits[1]!(ErrorCode.NONE);
    await committed;
    expect(state.committedOffset).toBe(20);
  });

  it('sends commits one after the other, even if an earlier one must be repeated', async () => {
    const { broker, consumerState, group, commits } = await setUp();
    const first = group.commit([{ ...PARTITION, offset: 1 }]);
    const second = group.commit([{ ...PARTITION, offset: 2 }]);
    await broker.clock.advance(0);
    commits[0]!(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    await broker.clock.advance(1000);
    expect(commits).toHaveLength(2);
    commits[1]!(ErrorCode.NONE);
    await first;
    expect(consumerState.find(PARTITION)!.committedOffset).toBe(1);
    await broker.clock.advance(0);
    commits[2]!(ErrorCode.NONE);
    await second;
    expect(consumerState.find(PARTITION)!.committedOffset).toBe(2);
  });

  it('refuses a commit when the partition was lost while the commit waited, also if it has come back', async () => {
    const { broker, consumerState, group, coordinator, commits, generations } = await setUp({
      autoCommit: true,
    });
    consumerState.find(PARTITION)!.moveTo(10);
    await broker.clock.advance(5000);
    const committed = group.commit([{ ...PARTITION, offset: 20 }]).catch((error: unknown) => error);
    coordinator.beat = ErrorCode.UNKNOWN_MEMBER_ID;
    await broker.clock.advance(3100);
    expect(group.membership?.identity.generation).toBe(2);
    commits[0]!(ErrorCode.UNKNOWN_MEMBER_ID);
    await broker.clock.advance(0);
    // Other members may have had the partition in between, and may have read on.
    expect(await committed).toBeInstanceOf(CommitFailed);
    expect(generations).toEqual([1]);
    expect(consumerState.assignment).toEqual([PARTITION]);
    await expect(group.commit([{ ...PARTITION, offset: 20 }])).rejects.toBeInstanceOf(CommitFailed);
  });

  it('reads its partitions when onAssigned succeeds at the second call', async () => {
    let reported = 0;
    const { broker, consumerState } = await setUp({
      onAssigned() {
        reported += 1;
        if (reported === 1) throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, PARTITION);
      },
    });
    await broker.clock.advance(1000);
    expect(reported).toBe(2);
    expect(consumerState.find(PARTITION)?.isSuspended).toBe(false);
  });

  it.each([
    ['soon', 1000, 300_000],
    ['late', 6000, 10_000],
  ])(
    'makes the group rebalance once when the missing topic of another member appears %s',
    async (_, madeAfterMs, metadataMaxAgeMs) => {
      const { broker, group } = await setUp({ metadataMaxAgeMs }, ['other']);
      await broker.clock.advance(madeAfterMs);
      broker.createTopic('other', 1);
      await broker.clock.advance(4500);
      expect(group.membership?.identity.generation).toBe(2);
      await broker.clock.advance(30_000);
      expect(group.membership?.identity.generation).toBe(2);
    },
  );

  it('calls onLost for partitions that it loses during onAssigned, and does not read them', async () => {
    const reported: string[] = [];
    let goOn = (): void => {};
    const { broker, consumerState, coordinator } = await setUp({
      onAssigned: () => new Promise((resolve) => (goOn = resolve)),
      onLost: (assignment) => void reported.push(...assignment.map(({ topic }) => topic)),
    });
    coordinator.holdsJoin = true;
    coordinator.beat = ErrorCode.UNKNOWN_MEMBER_ID;
    await broker.clock.advance(3000);
    expect(reported).toEqual(['t']);
    goOn();
    await broker.clock.advance(100);
    expect(consumerState.assignment).toEqual([]);
  });

  it('fails with the error that onLost throws', async () => {
    const { broker, consumerState, coordinator } = await setUp({
      onLost: () => {
        throw new Error('from onLost');
      },
    });
    coordinator.holdsJoin = true;
    coordinator.beat = ErrorCode.UNKNOWN_MEMBER_ID;
    await broker.clock.advance(3000);
    expect(consumerState.failure).toMatchObject({ message: 'from onLost' });
  });

  it('gets its partitions although the topic of another member is missing', async () => {
    const { consumerState, group } = await setUp({}, ['gone']);
    expect(consumerState.failure).toBeUndefined();
    expect(group.membership?.actor.getSnapshot().value).toEqual({ member: 'stable' });
    expect(consumerState.assignment).toEqual([PARTITION]);
  });
});
