/** Small requests of Kafka's protocol that ask for much memory or work. */
import * as wire from '@odradek/protocol';
import { ErrorCode, TreeReadKind, TreeResult, TreeWatchScope } from '@odradek/protocol';
import { expect } from 'vitest';
import { until } from '../../support/until.ts';
import { ConnectionGone, WireClient } from '../../support/wire-client.ts';
import { times } from '../inputs/zookeeper.ts';
import type { Ports, Scenario } from './stranger.ts';

const heartbeat = {
  request: wire.consumerGroupHeartbeatRequest,
  response: wire.consumerGroupHeartbeatResponse,
};
const describeConfigs = {
  request: wire.describeConfigsRequest,
  response: wire.describeConfigsResponse,
};
const findCoordinator = {
  request: wire.findCoordinatorRequest,
  response: wire.findCoordinatorResponse,
};
const readTree = { request: wire.readTreeRequest, response: wire.readTreeResponse };
const watchTree = { request: wire.watchTreeRequest, response: wire.watchTreeResponse };
const GROUP = 32;
const BROKER = 4;

export async function withClient<T>(
  port: number,
  use: (client: WireClient) => Promise<T>,
): Promise<T> {
  const client = await WireClient.connect({ host: '127.0.0.1', port });
  return use(client).finally(() => client.close());
}

/** Joins a group with the pattern, and leaves it again. Returns the error code. */
export async function subscribe(client: WireClient, pattern: string): Promise<number> {
  const member = { groupId: 'patterns', memberId: 'member', rebalanceTimeoutMs: 30_000 };
  const { errorCode } = await client.request(heartbeat, 1, {
    ...member,
    memberEpoch: 0,
    subscribedTopicRegex: pattern,
    topicPartitions: [],
  });
  if (errorCode === ErrorCode.NONE)
    await client.request(heartbeat, 1, { ...member, memberEpoch: -1 });
  return errorCode;
}

export const awaitCoordinator = ({ kafka }: Ports): Promise<void> =>
  withClient(kafka, async (client) => {
    await client.request(findCoordinator, 0, { key: 'patterns' });
    await until(async () => (await subscribe(client, 'a.*')) === ErrorCode.NONE);
  });

const describe = (client: WireClient, resourceType: number, names: readonly string[]) =>
  client.request(describeConfigs, 4, {
    resources: names.map((resourceName) => ({
      resourceType,
      resourceName,
      configurationKeys: null,
    })),
    includeSynonyms: true,
    includeDocumentation: true,
  });

export const SHORT_KAFKA_SCENARIOS: Readonly<Record<string, Scenario>> = {
  'a request that repeats its subject': ({ kafka }) =>
    withClient(kafka, async (client) => {
      expect((await describe(client, BROKER, ['1', '1'])).results).toHaveLength(2);
      await expect(
        describe(
          client,
          BROKER,
          times(10_000, () => '1'),
        ),
      ).rejects.toThrow(ConnectionGone);
    }),
  'the settings of many groups that do not exist': ({ kafka }) =>
    withClient(kafka, async (client) => {
      const { results } = await describe(client, GROUP, times(10_000, String));
      expect(results[0]!.configs).not.toEqual([]);
      expect(results.at(-1)).toMatchObject({ errorCode: ErrorCode.INVALID_REQUEST, configs: [] });
    }),
};

/** The scenarios for the tree need the nodes that those of ZooKeeper have created. */
export const LONG_KAFKA_SCENARIOS: Readonly<Record<string, Scenario>> = {
  async 'a pattern with nested repeat counts'(ports) {
    await awaitCoordinator(ports);
    const code = await withClient(ports.kafka, (client) =>
      subscribe(client, '((((){1000}){1000}){1000}){1000}'),
    );
    expect(code).toBe(ErrorCode.INVALID_REGULAR_EXPRESSION);
  },
  'repeated lists of children': ({ kafka }) =>
    withClient(kafka, async (client) => {
      const reads = times(1_000, () => ({ kind: TreeReadKind.children, path: '/wide' }));
      const responses = await Promise.all(
        times(10, () => client.request(readTree, 0, { maxWaitMs: 0, reads })),
      );
      for (const { results } of responses) expect(results.at(-1)!.result).toBe(TreeResult.tooLarge);
    }),
  'repeated searches in the history of the tree': ({ kafka }) =>
    withClient(kafka, async (client) => {
      const { treeOffset } = await client.request(readTree, 0, { maxWaitMs: 0, reads: [] });
      const watches = [{ path: '/nothing', scope: TreeWatchScope.subtree }];
      const request = { fromOffset: treeOffset - 19_000, maxWaitMs: 0, watches };
      for (const { changes } of await Promise.all(
        times(500, () => client.request(watchTree, 0, request)),
      ))
        expect(changes).toEqual([]);
    }),
};
