/** Tests the share group APIs, and checks that a group's members and offsets survive a broker crash. */
import {
  ErrorCode,
  alterShareGroupOffsetsRequest,
  alterShareGroupOffsetsResponse,
  deleteGroupsRequest,
  deleteGroupsResponse,
  describeShareGroupOffsetsRequest,
  describeShareGroupOffsetsResponse,
  listGroupsRequest,
  listGroupsResponse,
  shareGroupDescribeRequest,
  shareGroupDescribeResponse,
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
  uuidToBase64,
} from '@odradek/protocol';
import { expect, it } from 'vitest';
import { api } from '../../../testing/api.ts';
import { createTopic, produce } from '../../../testing/stories.ts';
import { startTestBroker, type TestClient } from '../../../testing/test-broker.ts';

const HEARTBEAT = { request: shareGroupHeartbeatRequest, response: shareGroupHeartbeatResponse };
const DESCRIBE = { request: shareGroupDescribeRequest, response: shareGroupDescribeResponse };
const LIST = { request: listGroupsRequest, response: listGroupsResponse };
const DELETE = { request: deleteGroupsRequest, response: deleteGroupsResponse };
const ALTER = { request: alterShareGroupOffsetsRequest, response: alterShareGroupOffsetsResponse };
const OFFSETS = {
  request: describeShareGroupOffsetsRequest,
  response: describeShareGroupOffsetsResponse,
};

const config = {
  'offsets.topic.num.partitions': '2',
  'share.coordinator.state.topic.num.partitions': '3',
};

const join = (client: TestClient, groupId: string, memberEpoch = 0) =>
  client.request(HEARTBEAT, 1, {
    groupId,
    memberId: 'm-1',
    memberEpoch,
    subscribedTopicNames: memberEpoch === 0 ? ['words'] : null,
  });

const offsetOf = async (client: TestClient, groupId: string): Promise<unknown> => {
  const { groups } = await client.request(OFFSETS, 1, { groups: [{ groupId, topics: null }] });
  return groups[0]!.topics.map((it) => [
    it.topicName,
    it.partitions[0]!.startOffset,
    it.partitions[0]!.lag,
  ]);
};

it('members and offsets of share groups survive a crash', async () => {
  let broker = await startTestBroker({ config });
  let client = broker.connect();
  await createTopic(client, 'words');
  await produce(client, 'words', ['a', 'b', 'c']);
  // Creates __consumer_offsets.
  await client.request(api.findCoordinator, 6, { keyType: 0, coordinatorKeys: ['running'] });

  const altered = await client.request(ALTER, 0, {
    groupId: 'stopped',
    topics: [{ topicName: 'words', partitions: [{ partitionIndex: 0, startOffset: 1 }] }],
  });
  expect(altered.responses[0]!.partitions[0]!.errorCode).toBe(ErrorCode.NONE);
  const joined = await join(client, 'running');
  expect(joined).toMatchObject({ errorCode: ErrorCode.NONE, heartbeatIntervalMs: 5_000 });
  expect(joined.assignment!.topicPartitions).toHaveLength(1);

  broker = await broker.crash();
  client = broker.connect();
  expect(await offsetOf(client, 'stopped')).toEqual([['words', 1, 2]]);
  expect(await join(client, 'running', joined.memberEpoch)).toMatchObject({
    errorCode: ErrorCode.NONE,
    memberEpoch: joined.memberEpoch,
  });
  const described = await client.request(DESCRIBE, 1, {
    groupIds: ['running', 'unknown'],
    includeAuthorizedOperations: false,
  });
  expect(described.groups).toMatchObject([
    { groupState: 'Stable', members: [{ memberId: 'm-1' }] },
    { errorCode: ErrorCode.GROUP_ID_NOT_FOUND },
  ]);
  const listed = await client.request(LIST, 5, { statesFilter: ['empty'], typesFilter: ['share'] });
  expect(listed.groups).toEqual([
    { groupId: 'stopped', protocolType: 'share', groupState: 'Empty', groupType: 'share' },
  ]);

  const deleted = await client.request(DELETE, 2, { groupsNames: ['stopped', 'running'] });
  expect(deleted.results.map((it) => it.errorCode)).toEqual([
    ErrorCode.NONE,
    ErrorCode.NON_EMPTY_GROUP,
  ]);
  expect(await offsetOf(client, 'stopped')).toEqual([]);
  await broker.stop();
});

it('FindCoordinator finds the share coordinator since version 6', async () => {
  const { connect, stop } = await startTestBroker({ config });
  const client = connect();
  await createTopic(client, 'words');
  const { topics } = await client.request(api.metadata, 12, { topics: [{ name: 'words' }] });
  const find = async (version: number, key: string) => {
    const body = { keyType: 2, coordinatorKeys: [key] };
    const { coordinators } = await client.request(api.findCoordinator, version, body);
    return coordinators[0]!;
  };
  const key = `workers:${uuidToBase64(topics[0]!.topicId)}:0`;
  expect(await find(6, key)).toMatchObject({ errorCode: ErrorCode.NONE, port: 9092 });
  expect((await find(5, key)).errorCode).toBe(ErrorCode.INVALID_REQUEST);
  expect((await find(6, 'workers')).errorCode).toBe(ErrorCode.INVALID_REQUEST);
  await stop();
});
