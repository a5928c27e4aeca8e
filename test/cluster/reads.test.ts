/**
 * Tests that a client fetches from the replica in the client's own rack (KIP-392). The tests use Odradek's client and
 * librdkafka. The leader redirects the client to the replica in that rack. If the replica stops, the client reads from
 * the leader again.
 */
import { Admin, Consumer, Producer, type Cluster } from '@odradek/client';
import { ErrorCode, fetchRequest, fetchResponse, utf8Decode } from '@odradek/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin } from '../support/timing.ts';
import { WireClient } from '../support/wire-client.ts';
import { runKcat } from '../support/kcat.ts';

const FETCH = { request: fetchRequest, response: fetchResponse };
const TOPIC = 'near';
const RECORDS = 2_000;
const VALUE = new Uint8Array(1_000).fill(0x61);
/** The approximate size of all records. If a broker has sent less than this, it has not served all records. */
const READ_BYTES = RECORDS * VALUE.length;
const rackOf = (nodeId: number): string => `rack-${nodeId}`;

let folder: Awaited<ReturnType<typeof temporaryFolder>>;
let brokers: ClusterProcesses;
let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  folder = await temporaryFolder();
  brokers = await ClusterProcesses.start({
    folder: folder.path,
    config: {
      'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
      'min.insync.replicas': '2',
    },
    own: (nodeId) => ({ 'broker.rack': rackOf(nodeId) }),
  });
  cluster = brokers.connect();
  admin = new Admin(cluster);
  await admin.createTopic({ name: TOPIC, partitions: 1, replicationFactor: 3 });
  await brokers.whenInSync(admin, TOPIC);
  const producer = new Producer(cluster);
  await Promise.all(
    Array.from({ length: RECORDS }, () => producer.send(TOPIC, { value: VALUE, partition: 0 })),
  );
  await producer.close();
});

afterAll(async () => {
  cluster?.close();
  await brokers?.[Symbol.asyncDispose]();
  await folder?.[Symbol.asyncDispose]();
});

const replicas = async (): Promise<{ leader: number; follower: number; other: number }> => {
  const { leaderId } = (await admin.describeTopic(TOPIC)).partitions[0]!;
  const [follower, other] = brokers.nodeIds.filter((it) => it !== leaderId);
  return { leader: leaderId, follower: follower!, other: other! };
};

/** Bytes that the broker has sent to clients so far. */
const bytesOut = async (nodeId: number): Promise<number> => {
  const text = await (await fetch(`${brokers.broker(nodeId).http}/metrics`)).text();
  return Number(/^kafka_network_bytes_out_total (\d+)/m.exec(text)![1]);
};

const fetchAt = async (
  nodeId: number,
  offset: number,
  { rackId = '', version = 12 }: { rackId?: string; version?: number } = {},
) => {
  const client = await WireClient.connect(brokers.broker(nodeId).kafka);
  const answer = await client.request(FETCH, version, {
    maxWaitMs: 0,
    minBytes: 1,
    maxBytes: 1_000_000,
    sessionEpoch: -1,
    topics: [
      {
        topic: TOPIC,
        partitions: [{ partition: 0, fetchOffset: offset, partitionMaxBytes: 1_000_000 }],
      },
    ],
    rackId,
  });
  client.close();
  return answer.responses[0]!.partitions[0]!;
};

describe('a leader', () => {
  it('redirects a client to the replica in its rack, without sending records', async () => {
    const { leader, follower } = await replicas();
    const answer = await fetchAt(leader, 0, { rackId: rackOf(follower) });
    expect(answer.errorCode).toBe(ErrorCode.NONE);
    expect(answer.preferredReadReplica).toBe(follower);
    expect(answer.records?.length ?? 0).toBe(0);
    expect(answer.highWatermark).toBe(RECORDS);
  });

  it('serves a client itself if both are in the same rack, or if the rack of the client is unknown or not set', async () => {
    const { leader } = await replicas();
    for (const rackId of [rackOf(leader), '', 'rack-9']) {
      const answer = await fetchAt(leader, 0, { rackId });
      expect(answer.preferredReadReplica).toBe(-1);
      expect(answer.records!.length).toBeGreaterThan(0);
    }
  });
});

describe('a follower', () => {
  it('serves committed records, and reports an offset that is out of range', async () => {
    const { follower } = await replicas();
    const answer = await fetchAt(follower, 0);
    expect(answer.errorCode).toBe(ErrorCode.NONE);
    expect(answer.records!.length).toBeGreaterThan(0);
    expect((await fetchAt(follower, RECORDS)).errorCode).toBe(ErrorCode.NONE);
    expect((await fetchAt(follower, RECORDS + 1)).errorCode).toBe(ErrorCode.OFFSET_OUT_OF_RANGE);
  });

  it('redirects clients to the leader if their version of Fetch does not support followers', async () => {
    const { follower } = await replicas();
    expect((await fetchAt(follower, 0, { version: 10 })).errorCode).toBe(
      ErrorCode.NOT_LEADER_OR_FOLLOWER,
    );
  });
});

describe('the client of Odradek', () => {
  it('reads new records from the replica in its rack, and from the leader when that replica is killed', async () => {
    const { leader, follower } = await replicas();
    const before = { leader: await bytesOut(leader), follower: await bytesOut(follower) };
    const reader = brokers.connect();
    const consumer = new Consumer(reader, { from: 'earliest', rackId: rackOf(follower) });
    await consumer.assign([{ topic: TOPIC, partition: 0 }]);
    const seen: string[] = [];
    const readUntil = async (count: number): Promise<void> => {
      while (seen.length < count) {
        const batch = await consumer.poll(AbortSignal.timeout(30_000));
        for (const { value } of batch!.records) seen.push(utf8Decode(value!));
      }
    };
    await readUntil(RECORDS);
    expect((await bytesOut(follower)) - before.follower).toBeGreaterThan(READ_BYTES);
    expect((await bytesOut(leader)) - before.leader).toBeLessThan(READ_BYTES / 2);
    // A follower serves a record only when it knows that the high watermark has passed the record. So the leader
    // answers a waiting Fetch of a follower as soon as the high watermark moves, even without new records.
    const producer = new Producer(cluster, { lingerMs: 0 });
    const delaysMs: number[] = [];
    for (let n = 0; n < 10; n++) {
      await producer.send(TOPIC, { value: VALUE, partition: 0 });
      const sentAt = performance.now();
      await readUntil(RECORDS + n + 1);
      delaysMs.push(performance.now() - sentAt);
    }
    delaysMs.sort((a, b) => a - b);
    expectWithin('delay from the leader to a reader of a follower, p50', delaysMs[5]!, 250);
    await brokers.kill(follower);
    await producer.send(TOPIC, { value: VALUE, partition: 0 });
    await readUntil(RECORDS + 11);
    expect(seen).toHaveLength(RECORDS + 11);
    await producer.close();
    await consumer.close();
    reader.close();
    await brokers.start(follower);
    await brokers.whenInSync(admin, TOPIC);
  });
});

describe('kcat', () => {
  it('reads from the replica in its rack', async () => {
    const { leader, follower } = await replicas();
    const before = { leader: await bytesOut(leader), follower: await bytesOut(follower) };
    const bootstrap = brokers.broker(leader).bootstrap;
    const { code, stdout } = await runKcat([
      ...['-b', bootstrap, '-C', '-t', TOPIC, '-e', '-q', '-f', '%s\n'],
      ...['-X', `client.rack=${rackOf(follower)}`],
    ]);
    expect(code).toBe(0);
    expect(stdout.toString().trim().split('\n').length).toBeGreaterThanOrEqual(RECORDS);
    expect((await bytesOut(follower)) - before.follower).toBeGreaterThan(READ_BYTES);
    expect((await bytesOut(leader)) - before.leader).toBeLessThan(READ_BYTES / 2);
  });
});
