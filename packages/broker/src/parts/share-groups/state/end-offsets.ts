/**
 * Looks up the high watermarks of partitions. If another broker leads a partition, this module asks that broker with a
 * ListOffsets request.
 */
import { ErrorCode, listOffsetsRequest, listOffsetsResponse, type NodeId } from '@odradek/protocol';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { ReplicaManager } from '../../../replicas/replica-manager.ts';
import { PeerError, type SendToPeer } from '../../../membership/peer-requests.ts';

const LIST_OFFSETS = { request: listOffsetsRequest, response: listOffsetsResponse, version: 7 };
const LATEST = -1;
const READ_UNCOMMITTED = 0;
const CONSUMER = -1;
const ANSWER_TIMEOUT_MS = 5_000;

interface NamedPartition {
  readonly topic: string;
  readonly partition: number;
}

interface EndOffset {
  readonly errorCode: ErrorCode;
  readonly offset: number;
}

export interface EndOffsetsOptions {
  readonly nodeId: NodeId;
  readonly image: MetadataImage;
  readonly replicas: Pick<ReplicaManager, 'get'>;
  /** Sends requests to other brokers. Undefined for a standalone broker. */
  readonly sendToPeer: SendToPeer | undefined;
}

/** Returns a result for each partition, in the same order. */
export const endOffsets = async (
  partitions: readonly NamedPartition[],
  options: EndOffsetsOptions,
): Promise<readonly EndOffset[]> => {
  const { nodeId, image, replicas } = options;
  const byLeader = new Map<NodeId, NamedPartition[]>();
  for (const it of partitions) {
    const leader = image.partition(it.topic, it.partition)?.leader;
    if (leader === undefined || leader < 0 || leader === nodeId) continue;
    const known = byLeader.get(leader);
    if (known === undefined) byLeader.set(leader, [it]);
    else known.push(it);
  }
  const remote = new Map<string, EndOffset>();
  await Promise.all(
    [...byLeader].map(async ([leader, of]) => {
      for (const [name, found] of await ask(leader, of, options)) remote.set(name, found);
    }),
  );
  return partitions.map((it) => {
    const log = replicas.get(it.topic, it.partition)?.log;
    const isHere = image.partition(it.topic, it.partition)?.leader === nodeId;
    return isHere && log !== undefined
      ? { errorCode: ErrorCode.NONE, offset: log.highWatermark }
      : (remote.get(nameOf(it)) ?? { errorCode: ErrorCode.LEADER_NOT_AVAILABLE, offset: -1 });
  });
};

const nameOf = ({ topic, partition }: NamedPartition): string => `${topic}-${partition}`;

const ask = async (
  leader: NodeId,
  partitions: readonly NamedPartition[],
  { sendToPeer }: EndOffsetsOptions,
): Promise<readonly (readonly [string, EndOffset])[]> => {
  const topics = new Map<string, { partitionIndex: number; timestamp: number }[]>();
  for (const { topic, partition } of partitions) {
    const asked = { partitionIndex: partition, timestamp: LATEST };
    const known = topics.get(topic);
    if (known === undefined) topics.set(topic, [asked]);
    else known.push(asked);
  }
  const body = {
    replicaId: CONSUMER,
    isolationLevel: READ_UNCOMMITTED,
    topics: [...topics].map(([name, of]) => ({ name, partitions: of })),
  };
  try {
    const answer = await sendToPeer?.(leader, LIST_OFFSETS, body, ANSWER_TIMEOUT_MS);
    return (answer?.topics ?? []).flatMap(({ name: topic, partitions: answered }) =>
      answered.map(({ partitionIndex: partition, errorCode, offset }) => [
        nameOf({ topic, partition }),
        { errorCode: errorCode as ErrorCode, offset },
      ]),
    );
  } catch (error) {
    if (!(error instanceof PeerError)) throw error;
    return [];
  }
};
