/**
 * Asks the brokers for the size of an AMQP queue's backlog. The AMQP server reads each queue from a Kafka topic through
 * a share group. The backlog consists of the messages that this share group has not yet accepted or rejected.
 */
import { ErrorCode } from '@odradek/protocol';
import { ignoring } from '../errors.ts';
import type { KafkaClient } from '../store/clients.ts';

export interface PartitionBacklog {
  readonly partition: number;
  /** The log start offset. */
  readonly earliest: number;
  /** All messages before this offset are finished or deleted. */
  readonly start: number;
  readonly end: number;
  /** The number of unfinished messages. It includes those that a member of the group holds. */
  readonly count: number;
}

export async function backlogOf(
  { admin }: KafkaClient,
  topic: string,
  group: string,
): Promise<readonly PartitionBacklog[]> {
  const [first, latest, shared = []] = await Promise.all([
    admin.listOffsets(topic, 'earliest'),
    admin.listOffsets(topic, 'latest'),
    admin.listShareGroupOffsets(group).catch(ignoring(ErrorCode.GROUP_ID_NOT_FOUND)),
  ]);
  const starts = new Map(first.map((it) => [it.partition, it.offset]));
  const ofGroup = new Map(
    shared.filter((it) => it.topic === topic).map((it) => [it.partition, it]),
  );
  return latest.map(({ partition, offset: end }) => {
    const { startOffset = 0, lag = Infinity } = ofGroup.get(partition) ?? {};
    const earliest = starts.get(partition) ?? 0;
    const start = Math.max(earliest, startOffset);
    return { partition, earliest, start, end, count: Math.max(0, Math.min(end - start, lag)) };
  });
}

/** The number of members of a share group, on all servers. */
export async function memberCountOf({ admin }: KafkaClient, group: string): Promise<number> {
  const found = await admin.describeGroup(group).catch(ignoring(ErrorCode.GROUP_ID_NOT_FOUND));
  return found?.members.length ?? 0;
}
