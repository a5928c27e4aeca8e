/**
 * Writes the commit or abort marker of a transaction to every partition that took part in it. The leader of each
 * partition appends the marker and responds once the in-sync replicas have it.
 */
import type { GroupCoordinator } from '@odradek/coordinator/groups';
import type {
  MarkerOutcome,
  TransactionMarker,
  TransactionPartition,
} from '@odradek/coordinator/transactions';
import { ErrorCode, type NodeId } from '@odradek/protocol';
import { appendMarker, type BatchStamp } from '../../replicas/coordinator-log.ts';
import { byTopic } from '../../handlers/by-topic.ts';
import { OFFSETS_TOPIC } from '../../replicas/internal-topics.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { ReplicaManager } from '../../replicas/replica-manager.ts';
import { WRITE_TXN_MARKERS } from './peer-apis.ts';
import { PeerError, type SendToPeer } from '../../membership/peer-requests.ts';

/**
 * Time for a leader to wait for its followers. After that the coordinator tries the partition again, maybe on another
 * broker.
 */
const ANSWER_TIMEOUT_MS = 30_000;

export interface MarkerWriterOptions extends BatchStamp {
  readonly nodeId: NodeId;
  readonly image: MetadataImage;
  readonly replicas: Pick<ReplicaManager, 'get'>;
  readonly groups: Pick<GroupCoordinator, 'endTransaction'>;
  /** Sends requests to other brokers. Undefined for a standalone broker. */
  readonly sendToPeer: SendToPeer | undefined;
}

export class MarkerWriter {
  readonly #options: MarkerWriterOptions;

  constructor(options: MarkerWriterOptions) {
    this.#options = options;
  }

  /**
   * Returns an outcome for each partition, also if its leader cannot be reached. UNKNOWN_TOPIC_OR_PARTITION means that
   * the partition was deleted, which ended the transaction there.
   */
  async write(
    marker: TransactionMarker,
    partitions: readonly TransactionPartition[],
  ): Promise<readonly MarkerOutcome[]> {
    const { image, nodeId } = this.#options;
    const outcomes: MarkerOutcome[] = [];
    const byLeader = new Map<NodeId, TransactionPartition[]>();
    for (const it of partitions) {
      const leader = image.partition(it.topic, it.partition)?.leader;
      if (leader === undefined)
        outcomes.push({ ...it, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION });
      else if (leader < 0) outcomes.push({ ...it, errorCode: ErrorCode.LEADER_NOT_AVAILABLE });
      else byLeader.set(leader, [...(byLeader.get(leader) ?? []), it]);
    }
    const written = await Promise.all(
      [...byLeader].map(([leader, of]) =>
        leader === nodeId ? this.writeHere(marker, of) : this.#ask(leader, marker, of),
      ),
    );
    return [...outcomes, ...written.flat()];
  }

  /** Writes the marker to partitions with this broker as the leader. */
  writeHere(
    marker: TransactionMarker,
    partitions: readonly TransactionPartition[],
  ): Promise<readonly MarkerOutcome[]> {
    const { groups, replicas } = this.#options;
    return Promise.all(
      partitions.map(async ({ topic, partition }) => ({
        topic,
        partition,
        errorCode:
          topic === OFFSETS_TOPIC
            ? await groups.endTransaction(partition, marker)
            : await appendMarker(replicas.get(topic, partition), marker, this.#options),
      })),
    );
  }

  async #ask(
    leader: NodeId,
    { isCommit, version, ...marker }: TransactionMarker,
    partitions: readonly TransactionPartition[],
  ): Promise<readonly MarkerOutcome[]> {
    const topics = byTopic(partitions).map(([name, of]) => ({
      name,
      partitionIndexes: of.map((it) => it.partition),
    }));
    const asked = { ...marker, transactionResult: isCommit, transactionVersion: version, topics };
    try {
      if (this.#options.sendToPeer === undefined)
        throw new PeerError('this broker has no connections to other brokers');
      const answer = await this.#options.sendToPeer(
        leader,
        WRITE_TXN_MARKERS,
        { markers: [asked] },
        ANSWER_TIMEOUT_MS,
      );
      return answer.markers.flatMap((it) =>
        it.topics.flatMap(({ name: topic, partitions: answered }) =>
          answered.map(({ partitionIndex: partition, errorCode }) => ({
            topic,
            partition,
            // The leader has not received the metadata of the topic yet.
            errorCode:
              errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
                ? ErrorCode.NOT_LEADER_OR_FOLLOWER
                : (errorCode as ErrorCode),
          })),
        ),
      );
    } catch (error) {
      if (!(error instanceof PeerError)) throw error;
      return partitions.map((it) => ({ ...it, errorCode: ErrorCode.REQUEST_TIMED_OUT }));
    }
  }
}
