/**
 * Uses ordinary client requests to read all of a broker's data, including the topics, their records and the committed
 * offsets. It also looks up offsets by timestamp and by leader epoch. corruption.test.ts compares the results before
 * and after a file is damaged.
 */
import { ErrorCode, recordsIn } from '@odradek/protocol';
import { Unreadable, readPartition } from '../../support/partition-reader.ts';
import { produce } from '../../support/steps.ts';
import { api } from '../../support/wire-api.ts';
import type { WireClient } from '../../support/wire-client.ts';
import { ROLLED_RECORDS, START_MS, batch, crc32c } from './records.ts';

const PARTITIONS = ['rolled', 'small', 'trimmed'] as const;

export interface Observation {
  /**
   * Each key names something that was read, such as all records of a partition. If the broker returned an error, the
   * value is this error.
   */
  readonly [what: string]: unknown;
}

export const observe = async (client: WireClient): Promise<Observation> => {
  const seen: Record<string, unknown> = {};
  for (const topic of PARTITIONS) {
    const records: string[] = [];
    try {
      const { logStartOffset, highWatermark } = await readPartition(
        client,
        topic,
        0,
        crc32c,
        (found) => {
          for (const record of recordsIn(found))
            records.push(
              `${record.offset} ${record.timestampMs} ${new TextDecoder().decode(record.value!)}`,
            );
        },
      );
      seen[topic] = { logStartOffset, highWatermark, records };
    } catch (error) {
      if (!(error instanceof Unreadable)) throw error;
      seen[topic] = error.message;
      continue;
    }
    // These fetches begin in the middle of batches. So the broker has to use the offset index.
    const fromTheMiddle: string[] = [];
    for (
      let at = Number((seen[topic] as { logStartOffset: number }).logStartOffset);
      at < records.length;
      at += 13
    ) {
      const { responses } = await client.request(api.fetch, 12, {
        maxWaitMs: 0,
        minBytes: 0,
        maxBytes: 1,
        topics: [{ topic, partitions: [{ partition: 0, fetchOffset: at, partitionMaxBytes: 1 }] }],
        forgottenTopicsData: [],
      });
      const found = responses[0]!.partitions[0]!;
      fromTheMiddle.push(
        `${at}: ${found.errorCode} ${found.records === null ? '' : Buffer.from(found.records.subarray(0, 8)).readBigInt64BE()}`,
      );
    }
    seen[`${topic} from the middle`] = fromTheMiddle;
    seen[`${topic} by time`] = await byTime(client, topic);
    seen[`${topic} by epoch`] = await byEpoch(client, topic);
  }
  seen['group'] = await committed(client);
  const { topics, clusterId } = await client.request(api.metadata, 12, { topics: null });
  seen['topics'] = topics.map((it) => [it.name, it.topicId]).sort();
  seen['cluster'] = clusterId;
  return seen;
};

const byTime = async (client: WireClient, topic: string): Promise<unknown> => {
  const found: unknown[] = [];
  for (let at = 0; at < ROLLED_RECORDS; at += 17) {
    const { topics } = await client.request(api.listOffsets, 5, {
      replicaId: -1,
      isolationLevel: 0,
      topics: [
        { name: topic, partitions: [{ partitionIndex: 0, timestamp: START_MS + at * 1000 - 1 }] },
      ],
    });
    const { offset, timestamp, errorCode } = topics[0]!.partitions[0]!;
    found.push([errorCode, offset, timestamp]);
  }
  return found;
};

const byEpoch = async (client: WireClient, topic: string): Promise<unknown> => {
  const { topics } = await client.request(api.offsetForLeaderEpoch, 4, {
    replicaId: -1,
    topics: [
      {
        topic,
        partitions: [0, 1].map((leaderEpoch) => ({
          partition: 0,
          currentLeaderEpoch: -1,
          leaderEpoch,
        })),
      },
    ],
  });
  return topics[0]!.partitions.map((it) => [it.errorCode, it.leaderEpoch, it.endOffset]);
};

export const committed = async (client: WireClient): Promise<unknown> => {
  await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['readers'] });
  for (let attempt = 0; ; attempt++) {
    const { groups } = await client.request(api.offsetFetch, 8, {
      groups: [{ groupId: 'readers', topics: [{ name: 'rolled', partitionIndexes: [0] }] }],
    });
    const { errorCode, topics } = groups[0]!;
    // The coordinator may still be loading the group. If its log is damaged, the coordinator never becomes available,
    // so the loop ends after some attempts.
    const isLoading =
      errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ||
      (errorCode === ErrorCode.NOT_COORDINATOR && attempt < 20);
    if (isLoading) await new Promise((resolve) => setTimeout(resolve, 5));
    else
      return errorCode === ErrorCode.NONE
        ? topics[0]!.partitions[0]!.committedOffset
        : `error ${errorCode}`;
  }
};

/**
 * Sends the last batch of the idempotent producer again. A broker that has kept the producer's sequence numbers
 * recognises the duplicate.
 */
export const repeat = async (client: WireClient): Promise<unknown> => {
  const { errorCode, baseOffset } = await produce(
    client,
    'rolled',
    0,
    batch(ROLLED_RECORDS - 2, 2, true),
  );
  return [errorCode, baseOffset];
};
