/**
 * Sends the same share group requests (KIP-932) to Odradek and to Apache Kafka, and compares the responses. The
 * requests can be identical because member ids are chosen by the client, not by the broker.
 */
import { AcknowledgeType, type Uuid } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { lagOf } from '../share-groups/queue-setup.ts';
import { until } from '../support/until.ts';
import { ask, type RequestOf } from './apis.ts';
import type { BothBrokers } from './both-brokers.ts';
import { UNKNOWN_ID, batch, join, produceTo, topic, topics } from './requests.ts';

const GROUP = 'queue';
const TOPIC = 'jobs';
const GROUP_RESOURCE = 32;

const heartbeat = (memberId: string, memberEpoch: number, more: object = {}) => ({
  groupId: GROUP,
  memberId,
  memberEpoch,
  ...more,
});

const joining = (memberId: string, more: object = {}) =>
  heartbeat(memberId, 0, { subscribedTopicNames: [TOPIC], ...more });

const described = (...groupIds: readonly string[]) => ({
  groupIds,
  includeAuthorizedOperations: false,
});

const ACCEPT = [AcknowledgeType.ACCEPT];
/** An acknowledgement of the records from `firstOffset` to `lastOffset`. */
const acknowledged = (
  firstOffset: number,
  lastOffset: number,
  acknowledgeTypes: readonly number[] = ACCEPT,
) => ({ firstOffset, lastOffset, acknowledgeTypes });

const partitionsOf = (topicId: Uuid, acknowledgementBatches: readonly object[], index = 0) =>
  [{ topicId, partitions: [{ partitionIndex: index, acknowledgementBatches }] }] as never;

const fetching = (
  shareSessionEpoch: number,
  requested: RequestOf<'shareFetch'>['topics'],
  more: object = {},
): RequestOf<'shareFetch'> => ({
  groupId: GROUP,
  memberId: 'a',
  shareSessionEpoch,
  maxWaitMs: 200,
  minBytes: 1,
  maxBytes: 1_000_000,
  maxRecords: 100,
  batchSize: 100,
  topics: requested,
  forgottenTopicsData: [],
  ...more,
});

const acknowledging = (
  shareSessionEpoch: number,
  requested: RequestOf<'shareAcknowledge'>['topics'],
  more: object = {},
): RequestOf<'shareAcknowledge'> => ({
  groupId: GROUP,
  memberId: 'a',
  shareSessionEpoch,
  topics: requested,
  ...more,
});

export function shareGroupErrorTests({ same }: BothBrokers): void {
  it('are the same for invalid requests to share groups', async () => {
    for (const body of [
      joining('m', { groupId: '' }),
      joining(''),
      joining('m', { rackId: '' }),
      joining('m', { subscribedTopicNames: null }),
      joining('m', { subscribedTopicNames: [] }),
      heartbeat('m', -2),
      heartbeat('m', -1),
      heartbeat('m', 1),
    ])
      await same('shareGroupHeartbeat', 1, body);
    await same('shareGroupDescribe', 1, described('', 'nobody'));
    const unknown = partitionsOf(UNKNOWN_ID, []);
    await same('shareFetch', 2, fetching(0, unknown, { groupId: null }));
    await same('shareFetch', 2, fetching(0, unknown, { memberId: '' }));
    await same('shareFetch', 2, fetching(0, unknown, { memberId: null }));
    await same('shareFetch', 2, fetching(3, unknown));
    await same('shareFetch', 2, fetching(-1, unknown));
    await same('shareFetch', 2, fetching(0, partitionsOf(UNKNOWN_ID, [acknowledged(0, 1)])));
    await same('shareAcknowledge', 2, acknowledging(0, unknown));
    await same('shareAcknowledge', 2, acknowledging(3, unknown));
    await same('describeShareGroupOffsets', 1, { groups: [{ groupId: 'nobody', topics: null }] });
    await same('describeShareGroupOffsets', 1, {
      groups: [{ groupId: 'nobody', topics: [{ topicName: 'plain', partitions: [0, 9] }] }],
    });
    for (const groupId of ['', 'nobody'])
      await same('deleteShareGroupOffsets', 0, { groupId, topics: [{ topicName: 'plain' }] });
    await same('alterShareGroupOffsets', 0, { groupId: '', topics: [] });
    for (const keyType of [2])
      for (const key of ['', 'g', 'g:x:0', `g:AAAAAAAAAAAAAAAAAAAAAQ:z`])
        await same('findCoordinator', 6, { keyType, coordinatorKeys: [key] });
  });

  it('are the same for the configuration of groups', async () => {
    const alter = (name: string, value: string | null, configOperation = 0) =>
      same('incrementalAlterConfigs', 1, {
        resources: [
          {
            resourceType: GROUP_RESOURCE,
            resourceName: GROUP,
            configs: [{ name, value, configOperation }],
          },
        ],
        validateOnly: false,
      });
    await alter('share.auto.offset.reset', 'earliest');
    await alter('share.auto.offset.reset', 'sometime');
    await alter('share.auto.offset.reset', 'by_duration:P1D');
    await alter('share.auto.offset.reset', 'earliest');
    await alter('share.record.lock.duration.ms', '1');
    await alter('share.record.lock.duration.ms', '15000');
    await alter('share.record.lock.duration.ms', '100000000');
    await alter('consumer.session.timeout.ms', '1');
    await alter('consumer.session.timeout.ms', '50000');
    await alter('consumer.session.timeout.ms', null, 1);
    await alter('share.isolation.level', 'read_committed');
    await alter('share.isolation.level', 'x');
    await alter('no.such.key', '1');
    await same('listConfigResources', 1, { resourceTypes: [GROUP_RESOURCE] });
  });
}

export function shareGroupTests(both: BothBrokers): void {
  const { same, sameWith } = both;
  /** The topic's id on each of the brokers. */
  let ids: readonly Uuid[] = [];
  const epochs = [0, 0];
  const fetch = (epoch: number, batches: readonly object[] = [], more: object = {}) =>
    sameWith('shareFetch', 2, (index) => fetching(epoch, partitionsOf(ids[index]!, batches), more));
  const acknowledge = (epoch: number, ...batches: readonly object[]) =>
    sameWith('shareAcknowledge', 2, (index) =>
      acknowledging(epoch, partitionsOf(ids[index]!, batches)),
    );

  it('are the same when a share group starts', async () => {
    ids = await both.each(async (client) => {
      const created = await ask(client, 'createTopics', 7, topics(topic(TOPIC, 1)));
      return created.topics[0]!.topicId;
    });
    await until(async () => {
      const written = await both.each((client) =>
        ask(client, 'produce', 9, produceTo(TOPIC, 0, batch(['a', 'b', 'c', 'd', 'e', 'f']))),
      );
      return written.every((it) => it.responses[0]!.partitionResponses[0]!.errorCode === 0);
    });
    await both.each(async (client, index) => {
      let request: object = joining('a');
      await until(async () => {
        const answer = await ask(client, 'shareGroupHeartbeat', 1, request as never);
        expect(answer).toMatchObject({ errorCode: 0 });
        epochs[index] = answer.memberEpoch;
        request = heartbeat('a', answer.memberEpoch);
        return (answer.assignment?.topicPartitions.length ?? 0) > 0;
      });
    });
    await same('shareGroupDescribe', 1, described(GROUP));
    await same('shareGroupHeartbeat', 1, heartbeat('a', 99));
    await same('shareGroupHeartbeat', 1, heartbeat('b', 1));
    for (const version of [5, 6]) await same('describeGroups', version, { groups: [GROUP] });
    await same('consumerGroupDescribe', 1, described(GROUP));
    await same('consumerGroupHeartbeat', 1, {
      ...joining('c'),
      rebalanceTimeoutMs: 1000,
      topicPartitions: [],
    });
    await same('joinGroup', 9, join({ groupId: GROUP }));
    await same('listGroups', 5, { statesFilter: [], typesFilter: ['share'] });
    await same('deleteGroups', 2, { groupsNames: [GROUP] });
  });

  it('are the same for records that a member accepts, releases and rejects', async () => {
    const { RELEASE, REJECT, GAP, RENEW } = AcknowledgeType;
    await fetch(0, [], { maxWaitMs: 5_000 });
    await acknowledge(1, acknowledged(0, 0));
    await acknowledge(2, acknowledged(0, 0));
    await acknowledge(3, acknowledged(1, 1, [RELEASE]), acknowledged(2, 2, [REJECT]));
    await acknowledge(4, acknowledged(3, 4, [RELEASE, 1]));
    await fetch(5);
    await acknowledge(6, acknowledged(1, 1), acknowledged(0, 0));
    await acknowledge(7, acknowledged(3, 3, [7]));
    await acknowledge(8, acknowledged(3, 3, []));
    await acknowledge(9, acknowledged(3, 2));
    await acknowledge(10, acknowledged(3, 3, [RENEW]));
    await acknowledge(11, acknowledged(3, 3, [GAP]));
    await acknowledge(12, acknowledged(50, 60));
    await fetch(20);
    await fetch(13, [acknowledged(1, 1), acknowledged(5, 5)]);
    // Kafka stores the new start offset later than Odradek. But both report at once that no record is left.
    const lags = await both.each((client) => lagOf(client, GROUP, TOPIC));
    for (const lag of lags) expect(lag).toBe(0);
    await fetch(14, [], { maxRecords: 0 });
    await fetch(-1);
    await fetch(1);
  });

  it('are the same for the offsets of a share group', async () => {
    const alter = (startOffset: number, partitionIndex = 0, topicName = TOPIC) =>
      same('alterShareGroupOffsets', 0, {
        groupId: GROUP,
        topics: [{ topicName, partitions: [{ partitionIndex, startOffset }] }],
      });
    await alter(1);
    await same('deleteShareGroupOffsets', 0, { groupId: GROUP, topics: [{ topicName: TOPIC }] });
    await same('shareGroupHeartbeat', 1, heartbeat('a', -1));
    await same('shareGroupDescribe', 1, described(GROUP));
    await alter(1);
    await alter(1, 7);
    await alter(1, 0, 'absent');
    await same('describeShareGroupOffsets', 1, {
      groups: [
        {
          groupId: GROUP,
          topics: [
            { topicName: TOPIC, partitions: [0, 5] },
            { topicName: 'absent', partitions: [0] },
          ],
        },
      ],
    });
    for (const topicName of ['absent', TOPIC, TOPIC])
      await same('deleteShareGroupOffsets', 0, { groupId: GROUP, topics: [{ topicName }] });
    await same('deleteGroups', 2, { groupsNames: [GROUP] });
    await same('shareGroupDescribe', 1, described(GROUP));
  });
}
