/**
 * Tests consumer groups in which the broker assigns the partitions (KIP-848), by sending requests to a running broker.
 * The package `coordinator` has further tests, which run the group coordinator on its own.
 */
import {
  consumerGroupDescribeRequest,
  consumerGroupDescribeResponse,
  consumerGroupHeartbeatRequest,
  consumerGroupHeartbeatResponse,
  ErrorCode,
  type Body,
  type Input,
} from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { api } from '../../../testing/api.ts';
import { createTopic } from '../../../testing/stories.ts';
import { startTestBroker, type TestClient } from '../../../testing/test-broker.ts';

const heartbeatApi = {
  request: consumerGroupHeartbeatRequest,
  response: consumerGroupHeartbeatResponse,
};
const describeApi = {
  request: consumerGroupDescribeRequest,
  response: consumerGroupDescribeResponse,
};
type Heartbeat = Input<typeof consumerGroupHeartbeatRequest>;
type Partitions = Body<typeof consumerGroupHeartbeatRequest>['topicPartitions'];

/** A member of a consumer group. Each heartbeat reports the partitions that the member has. */
class Member {
  epoch = 0;
  owned: NonNullable<Partitions> = [];
  readonly #client: TestClient;
  readonly #memberId: string;
  readonly #wish: Partial<Heartbeat>;

  constructor(client: TestClient, memberId: string, wish: Partial<Heartbeat>) {
    this.#client = client;
    this.#memberId = memberId;
    this.#wish = wish;
  }

  get partitions(): number {
    return this.owned.reduce((sum, { partitions }) => sum + partitions.length, 0);
  }

  async heartbeat(memberEpoch: number = this.epoch) {
    const answer = await this.#client.request(heartbeatApi, 1, {
      groupId: 'readers',
      memberId: this.#memberId,
      memberEpoch,
      rebalanceTimeoutMs: 10_000,
      ...this.#wish,
      topicPartitions: this.owned,
    });
    this.epoch = answer.memberEpoch;
    if (answer.assignment !== null) this.owned = answer.assignment.topicPartitions;
    return answer;
  }
}

const untilShared = async (members: readonly Member[], counts: readonly number[]) => {
  for (;;) {
    for (const member of members) expect((await member.heartbeat()).errorCode).toBe(ErrorCode.NONE);
    if (members.every((it, at) => it.partitions === counts[at])) return;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
};

const start = async (config: Readonly<Record<string, string>> = {}) => {
  const started = await startTestBroker({
    config: {
      'offsets.topic.num.partitions': '1',
      'group.consumer.assignment.interval.ms': '0',
      ...config,
    },
  });
  const client = started.connect();
  await createTopic(client, 'words', 4);
  await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['readers'] });
  return { ...started, client };
};

describe('ConsumerGroupHeartbeat', () => {
  it('shares the partitions of a topic, also after a restart and with new partitions', async () => {
    const { client, restart } = await start();
    const first = new Member(client, 'a', { subscribedTopicNames: ['words'] });
    await untilShared([first], [4]);
    const second = new Member(client, 'b', { subscribedTopicRegex: 'wor.*' });
    await untilShared([first, second], [2, 2]);

    const restarted = await restart();
    const again = restarted.connect();
    const described = await again.request(describeApi, 1, {
      groupIds: ['readers'],
      includeAuthorizedOperations: false,
    });
    expect(described.groups[0]).toMatchObject({ groupState: 'Stable', groupEpoch: first.epoch });
    await again.request(api.createPartitions, 3, {
      topics: [{ name: 'words', count: 6, assignments: null }],
      timeoutMs: 5_000,
      validateOnly: false,
    });
    const members = ['a', 'b'].map((memberId, at) => {
      const wish = at === 0 ? { subscribedTopicNames: ['words'] } : { subscribedTopicRegex: 'w.*' };
      return new Member(again, memberId, wish);
    });
    await untilShared(members, [3, 3]);
    await members[0]!.heartbeat(-1);
    await untilShared([members[1]!], [6]);
    await restarted.stop();
  });

  it('uses the configuration of the group', async () => {
    const { client, stop } = await start();
    const member = new Member(client, 'a', { subscribedTopicNames: ['words'] });
    expect((await member.heartbeat()).heartbeatIntervalMs).toBe(5_000);
    await client.request(api.incrementalAlterConfigs, 1, {
      resources: [
        {
          resourceType: 32,
          resourceName: 'readers',
          configs: [{ name: 'consumer.heartbeat.interval.ms', configOperation: 0, value: '6000' }],
        },
      ],
      validateOnly: false,
    });
    expect((await member.heartbeat()).heartbeatIntervalMs).toBe(6_000);
    await stop();
  });

  it('is refused if the broker does not have the protocol', async () => {
    const { client, stop } = await start({ 'group.coordinator.rebalance.protocols': 'classic' });
    const member = new Member(client, 'a', { subscribedTopicNames: ['words'] });
    expect((await member.heartbeat()).errorCode).toBe(ErrorCode.UNSUPPORTED_VERSION);
    await stop();
  });
});
