/**
 * Decides how the metadata changes when a cluster link is created, promoted or deleted. A link copies topics between
 * this cluster and another one. Topics that it copies into this cluster are read-only for clients. Promoting the link
 * turns them into ordinary topics, in one atomic change.
 */
import { ErrorCode, epochOfLeap, leaderEpoch } from '@odradek/protocol';
import type { ReadonlyTree, TreeOp } from '@odradek/quorum';
import { overlap, topicSelector } from '../../metadata/topic-patterns.ts';
import type { MetadataImage, TopicImage } from '../../metadata/image.ts';
import {
  encodeNode,
  type FinishedLink,
  type LinkNode,
  type TopicNode,
} from '../../metadata/nodes.ts';
import { LINKS_PATH, linkPath, topicPath } from '../../metadata/paths.ts';
import { OPS_PER_PROPOSAL_MAX, partitionOp } from '../../controller/broker-changes.ts';
import { decided, refuse, type Decision } from '../../controller/outcome.ts';

/** Each link has connections and timers of its own. */
const LINKS_MAX = 100;

type Links = Pick<MetadataImage, 'links' | 'topics'>;

export const decideCreateLink = (
  name: string,
  link: LinkNode,
  { links }: Links,
  tree: Pick<ReadonlyTree, 'has'>,
): Decision<readonly TreeOp[]> => {
  if (links.has(name)) return refuse(ErrorCode.DUPLICATE_RESOURCE, `link "${name}" exists already`);
  if (links.size >= LINKS_MAX)
    return refuse(
      ErrorCode.POLICY_VIOLATION,
      `the cluster cannot have more than ${LINKS_MAX} links`,
    );
  const rival = link.direction === 'from' ? rivalOf(link, links) : undefined;
  if (rival !== undefined)
    return refuse(
      ErrorCode.INVALID_REQUEST,
      `link "${rival}" copies topics that match the same patterns, and a topic belongs to one link: use other patterns`,
    );
  return decided([
    // Clusters of older versions do not have this node.
    ...(tree.has(LINKS_PATH) ? [] : [{ op: 'create', path: LINKS_PATH } as const]),
    { op: 'create', path: linkPath(name), value: encodeNode(link) },
  ]);
};

/** Another link that could copy the same topics. */
const rivalOf = ({ topics }: LinkNode, links: Links['links']): string | undefined => {
  for (const [name, other] of links) {
    if (other.direction !== 'from' || other.finished !== undefined) continue;
    if (topics.some((one) => other.topics.some((it) => overlap(one, it)))) return name;
  }
  return undefined;
};

/** The copies of the link stay, and clients still cannot write to them. */
export const decideDeleteLink = (name: string, { links }: Links): Decision<readonly TreeOp[]> =>
  links.has(name) ? decided([{ op: 'delete', path: linkPath(name) }]) : unknownLink(name);

export const decidePromoteLink = (
  name: string,
  incomplete: string | undefined,
  { links, topics }: Links,
  nowMs: number,
): Decision<readonly TreeOp[]> => {
  const link = links.get(name);
  if (link === undefined) return unknownLink(name);
  if (link.finished !== undefined) return decided([]);
  const copies = link.direction === 'from' ? copiesOf(link, topics) : [];
  const finished: FinishedLink = {
    topics: copies.map((it) => it.name),
    ...(incomplete !== undefined && { incomplete }),
  };
  const ops = [
    ...copies.flatMap((it) => promotionOf(it, nowMs)),
    { op: 'set', path: linkPath(name), value: encodeNode({ ...link, finished }) } as const,
  ];
  return ops.length > OPS_PER_PROPOSAL_MAX
    ? refuse(
        ErrorCode.POLICY_VIOLATION,
        `the topics of link "${name}" need ${ops.length} changes, and ${OPS_PER_PROPOSAL_MAX} are possible at once: delete the link, and create links for fewer topics (they continue with the existing copies)`,
      )
    : decided(ops);
};

/** The topics that a link copies to this cluster. */
export const copiesOf = (link: LinkNode, topics: Links['topics']): readonly TopicImage[] => {
  const isSelected = topicSelector(link.topics);
  return [...topics.values()].filter((it) => it.mirrorOf !== undefined && isSelected(it.name));
};

/** Clients may write to the topic from its next leader epoch on. */
const promotionOf = (
  { name, topicId, partitions }: TopicImage,
  nowMs: number,
): readonly TreeOp[] => {
  const topic: TopicNode = { topicId, partitionCount: partitions.length };
  return [
    { op: 'set', path: topicPath(name), value: encodeNode(topic) },
    ...partitions.map((known, partition) =>
      partitionOp(name, partition, {
        ...known,
        leaderEpoch: leaderEpoch(epochOfLeap(nowMs, known.leaderEpoch)),
        partitionEpoch: known.partitionEpoch + 1,
      }),
    ),
  ];
};

const unknownLink = (name: string): Decision<never> =>
  refuse(ErrorCode.RESOURCE_NOT_FOUND, `link "${name}" does not exist`);
