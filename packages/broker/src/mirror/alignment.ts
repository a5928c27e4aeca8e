/**
 * Compares the topics of another cluster (the source) with their copies in this cluster (the mirrors). The result says
 * which mirrors must be created, replaced or deleted.
 */
import type { MetadataImage, TopicImage } from '../metadata/image.ts';
import type { SourceCluster, SourceTopic } from './mirror-source.ts';

/** A topic of this cluster, and the topic of the source that has its name. */
export interface Replacement {
  readonly old: TopicImage;
  readonly source: SourceTopic;
}

export interface Alignment {
  readonly create: readonly SourceTopic[];
  /** The source has a new topic with the same name, so the mirror must be created again. */
  readonly recreate: readonly Replacement[];
  /** Mirrors whose topic is still that of the source. */
  readonly kept: readonly Replacement[];
  /** Mirrors of an earlier source cluster, whose topics the current source does not have. */
  readonly drop: readonly TopicImage[];
  /** Topics of this cluster that have the name of a source topic and are not mirrors. */
  readonly conflicts: readonly Replacement[];
  /** Mirrors that are kept but not updated, because the source does not have the topic. */
  readonly missing: readonly string[];
}

export const decideAlignment = (
  source: SourceCluster,
  image: Pick<MetadataImage, 'topics'>,
  isWanted: (topic: string) => boolean,
): Alignment => {
  const create: SourceTopic[] = [];
  const recreate: Replacement[] = [];
  const kept: Replacement[] = [];
  const conflicts: Replacement[] = [];
  const there = new Set<string>();
  for (const topic of source.topics) {
    if (topic.isInternal || topic.partitions.length === 0 || !isWanted(topic.name)) continue;
    there.add(topic.name);
    const known = image.topics.get(topic.name);
    if (known === undefined) create.push(topic);
    else if (known.mirrorOf === undefined) conflicts.push({ old: known, source: topic });
    else if (known.mirrorOf.topicId !== topic.topicId) recreate.push({ old: known, source: topic });
    else kept.push({ old: known, source: topic });
  }
  const absent = [...image.topics.values()].filter(
    ({ name, mirrorOf }) => mirrorOf !== undefined && isWanted(name) && !there.has(name),
  );
  const isOfSource = ({ mirrorOf }: TopicImage): boolean =>
    mirrorOf?.clusterId === source.clusterId;
  return {
    create,
    recreate,
    kept,
    drop: absent.filter((it) => !isOfSource(it)),
    conflicts,
    missing: absent.filter(isOfSource).map((it) => it.name),
  };
};

/**
 * Returns the id of the other cluster if this cluster has mirrors of a cluster that is not the source.
 */
export const otherCluster = (
  source: SourceCluster,
  image: Pick<MetadataImage, 'topics'>,
  isWanted: (topic: string) => boolean,
): string | undefined => {
  for (const { name, mirrorOf } of image.topics.values())
    if (mirrorOf !== undefined && isWanted(name) && mirrorOf.clusterId !== source.clusterId)
      return mirrorOf.clusterId;
  return undefined;
};
