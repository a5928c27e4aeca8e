/**
 * A cluster link copies topics from another cluster to this one. This file copies the offsets that consumer groups have
 * committed in the other cluster. Copied records keep their offsets, so the committed offsets need no translation. If a
 * group has members in this cluster, its offsets are not copied.
 */
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import { byTopic } from '../../handlers/by-topic.ts';
import type { LinkSource, SourceOffset } from './link-source.ts';
import type { LinkServices } from './services.ts';

export interface GroupOffsetsOptions {
  readonly services: Pick<LinkServices, 'groups' | 'internalTopics' | 'replicas'>;
  readonly source: LinkSource;
  readonly isWanted: (groupId: string) => boolean;
  /** Whether the link copies the topic. */
  readonly isCopied: (topic: string) => boolean;
}

const GROUPS_AT_ONCE = 8;
const NO_EPOCH = -1;
/** In this version of the group requests, topics have names and not ids, and one request can contain several groups. */
const CONTEXT = { apiVersion: 9, clientId: 'link', clientHost: '/link' };
/** The error codes for a group with members. Only the members may commit its offsets. */
const HAS_MEMBERS: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.STALE_MEMBER_EPOCH,
  ErrorCode.ILLEGAL_GENERATION,
]);

export class GroupOffsets {
  readonly #options: GroupOffsetsOptions;

  constructor(options: GroupOffsetsOptions) {
    this.#options = options;
  }

  /** Rejects with the first failure, after it has tried all groups. */
  async copy(): Promise<void> {
    const { source, isWanted, services } = this.#options;
    const groups = (await source.groups()).filter(isWanted);
    if (groups.length === 0) return;
    await services.internalTopics.ensureOffsetsTopic();
    const failures: unknown[] = [];
    const next = groups.values();
    const work = async (): Promise<void> => {
      for (const groupId of next)
        await this.#copyGroup(groupId).catch((error: unknown) => failures.push(error));
    };
    await Promise.all(Array.from({ length: GROUPS_AT_ONCE }, work));
    if (failures.length > 0) throw failures[0];
  }

  async #copyGroup(groupId: string): Promise<void> {
    const { source, isCopied, services } = this.#options;
    const offsets = (await source.committed(groupId)).flatMap((it) =>
      isCopied(it.topic) ? this.#reachable(it) : [],
    );
    if (offsets.length === 0) return;
    const known = await this.#committedHere(groupId);
    const changed = offsets.filter((it) => known.get(keyOf(it)) !== it.offset);
    if (changed.length === 0) return;
    const { topics } = await services.groups.offsetCommit(
      {
        groupId,
        generationIdOrMemberEpoch: NO_EPOCH,
        memberId: '',
        groupInstanceId: null,
        retentionTimeMs: -1,
        topics: byTopic(changed).map(([name, partitions]) => ({
          name,
          topicId: ZERO_UUID,
          partitions: partitions.map((it) => ({
            partitionIndex: it.partition,
            committedOffset: it.offset,
            committedLeaderEpoch: it.leaderEpoch,
            committedMetadata: it.metadata,
          })),
        })),
      },
      CONTEXT,
    );
    for (const { errorCode } of topics.flatMap((it) => it.partitions))
      if (errorCode !== ErrorCode.NONE && !HAS_MEMBERS.has(errorCode))
        throw new Error(
          `the offsets of group ${groupId} cannot be stored: error code ${errorCode}`,
        );
  }

  /**
   * An offset after the end of the copy becomes the end of the copy. Otherwise the group would skip new records if the
   * rest is never copied.
   */
  #reachable(committed: SourceOffset): readonly SourceOffset[] {
    const { topic, partition, offset } = committed;
    const end = this.#options.services.replicas.get(topic, partition)?.log?.highWatermark;
    if (end === undefined) return [];
    return [offset <= end ? committed : { ...committed, offset: end, leaderEpoch: NO_EPOCH }];
  }

  async #committedHere(groupId: string): Promise<ReadonlyMap<string, number>> {
    const { groups = [] } = await this.#options.services.groups.offsetFetch(
      {
        groupId: '',
        topics: null,
        groups: [{ groupId, memberId: null, memberEpoch: NO_EPOCH, topics: null }],
        requireStable: false,
      },
      CONTEXT,
    );
    return new Map(
      groups.flatMap(({ topics }) =>
        topics.flatMap(({ name: topic = '', partitions }) =>
          partitions.map(
            ({ partitionIndex: partition, committedOffset }) =>
              [keyOf({ topic, partition }), committedOffset] as const,
          ),
        ),
      ),
    );
  }
}

const keyOf = ({ topic, partition }: Pick<SourceOffset, 'topic' | 'partition'>): string =>
  `${topic}/${partition}`;
