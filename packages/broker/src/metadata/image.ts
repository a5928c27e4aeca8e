/**
 * The metadata image is this broker's in-memory copy of the cluster's metadata. It reflects only changes that the
 * metadata quorum has committed. An update replaces the affected objects instead of mutating them, so other code can
 * safely keep references to them.
 */
import type { PartitionAssignment } from '@odradek/replication';
import { collisionKey } from '../controller/topic-name.ts';
import type { NodeId, Uuid } from '@odradek/protocol';
import { QuotaTable, type QuotaValues } from '../quotas/quota-table.ts';
import type { Acl } from '../security/acl.ts';
import { AclIndex } from '../security/acl-index.ts';
import {
  fromNode,
  type ScramCredentialNode,
  type ScramNode,
} from '../security/scram-credential.ts';
import { ScramUsers } from '../security/scram-users.ts';
import {
  decodeNode,
  type BrokerEpochsNode,
  type BrokerNode,
  type ClusterNode,
  type ConfigNode,
  type DeletionNode,
  type FeaturesNode,
  type LinkNode,
  type MirrorOrigin,
  type ProducerIdsNode,
  type TopicNode,
} from './nodes.ts';
import { parsePath } from './paths.ts';
import { RightsChanges } from './rights-changes.ts';

export interface TopicImage {
  readonly name: string;
  readonly topicId: Uuid;
  readonly isInternal: boolean;
  /** By partition index, without holes. */
  readonly partitions: readonly PartitionAssignment[];
  /** The topic in another cluster of which this topic is a copy (mirror/mirror.ts). */
  readonly mirrorOf?: MirrorOrigin;
}

export interface PendingDeletion extends DeletionNode {
  readonly topicId: Uuid;
}

/** The part of a tree's change that the image needs. */
export interface NodeChange {
  readonly path: string;
  /** Null when the node was deleted. */
  readonly value: Uint8Array | null;
}

/** What a committed batch has changed. */
export interface ImageDelta {
  readonly topics: Set<string>;
  readonly deletedTopics: { readonly name: string; readonly topicId: Uuid }[];
  readonly topicConfigs: Set<string>;
  readonly brokerConfigs: Set<string>;
  brokers: boolean;
}

/** The log of the metadata quorum. Its folder is beside the partition folders, so no topic may have its name. */
export const METADATA_TOPIC = '__cluster_metadata';

/** The broker's own topics. They are hidden from pattern subscriptions, and clients cannot write to them. */
export const INTERNAL_TOPICS: ReadonlySet<string> = new Set([
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
]);

export class MetadataImage {
  clusterId = '';
  /** A random text that a reader of the image may set. Every change removes it. */
  stamp: string | undefined;
  /** Undefined until a controller has stored feature levels. A standalone broker needs none. */
  features: FeaturesNode | undefined;
  nextProducerId = 0;
  /** The largest broker epoch of unregistered brokers. Undefined if no broker was ever unregistered. */
  lastBrokerEpoch: number | undefined;
  readonly topics = new Map<string, TopicImage>();
  readonly topicsById = new Map<Uuid, TopicImage>();
  readonly brokers = new Map<NodeId, BrokerNode>();
  /**
   * Brokers without listeners, such as a broker in a browser tab. Other brokers cannot connect to them. So these
   * brokers open the connections themselves, and the others send requests over the same connections.
   */
  readonly hidden = new Set<NodeId>();
  readonly topicConfigs = new Map<string, ConfigNode>();
  /** By node id as text, or 'default'. */
  readonly brokerConfigs = new Map<string, ConfigNode>();
  /** By group id. */
  readonly groupConfigs = new Map<string, ConfigNode>();
  readonly deletions = new Map<string, PendingDeletion>();
  readonly acls = new Map<Uuid, Acl>();
  /** The ACLs of `acls`, indexed for authorization. */
  readonly aclIndex = new AclIndex();
  readonly scramUsers = new ScramUsers();
  readonly rights = new RightsChanges();
  readonly quotas = new QuotaTable();
  /** By name. */
  readonly links = new Map<string, LinkNode>();
  /** Topic names by the name that metrics systems derive from them. */
  readonly #byCollisionKey = new Map<string, string>();
  readonly #byLowerCase = new Map<string, string>();
  #partitionCount = 0;

  get partitionCount(): number {
    return this.#partitionCount;
  }

  partition(topic: string, partition: number): PartitionAssignment | undefined {
    return this.topics.get(topic)?.partitions[partition];
  }

  /** An existing topic whose name differs from this one only in "." and "_". */
  topicLike(name: string): string | undefined {
    const other = this.#byCollisionKey.get(collisionKey(name));
    return other === name ? undefined : other;
  }

  /** An existing topic that has this name if the case of letters is ignored. */
  topicIgnoringCase(name: string): string | undefined {
    return this.#byLowerCase.get(name.toLowerCase());
  }

  /** Brokers to which clients may be sent, by id. A broker without listeners is not among them. */
  liveBrokers(): readonly BrokerNode[] {
    return [...this.brokers.values()]
      .filter((it) => !it.fenced && !this.hidden.has(it.nodeId))
      .sort((a, b) => a.nodeId - b.nodeId);
  }

  /** Applies one committed batch, in order. */
  apply(changes: readonly NodeChange[]): ImageDelta {
    const delta: ImageDelta = {
      topics: new Set(),
      deletedTopics: [],
      topicConfigs: new Set(),
      brokerConfigs: new Set(),
      brokers: false,
    };
    // The array of partitions is copied only once for each batch, because a topic with many partitions arrives as many
    // changes.
    const fresh = new Map<string, PartitionAssignment[]>();
    this.stamp = undefined;
    for (const change of changes) this.#applyOne(change, delta, fresh);
    this.rights.announce();
    return delta;
  }

  #applyOne(
    change: NodeChange,
    delta: ImageDelta,
    fresh: Map<string, PartitionAssignment[]>,
  ): void {
    const at = parsePath(change.path);
    const value = change.value;
    switch (at.kind) {
      case 'cluster':
        if (value) this.clusterId = decodeNode<ClusterNode>(value).clusterId;
        return;
      case 'features':
        if (value) this.features = decodeNode<FeaturesNode>(value);
        return;
      case 'broker':
        delta.brokers = true;
        this.#applyBroker(at.nodeId, value && decodeNode<BrokerNode>(value));
        return;
      case 'topic':
        this.#applyTopic(at.topic, value, delta, fresh);
        return;
      case 'partition':
        if (value)
          this.#applyPartition(
            at.topic,
            at.partition,
            decodeNode<PartitionAssignment>(value),
            delta,
            fresh,
          );
        return;
      case 'topicConfig':
        delta.topicConfigs.add(at.topic);
        if (value) this.topicConfigs.set(at.topic, decodeNode<ConfigNode>(value));
        else this.topicConfigs.delete(at.topic);
        return;
      case 'brokerConfig':
        delta.brokerConfigs.add(at.node);
        if (value) this.brokerConfigs.set(at.node, decodeNode<ConfigNode>(value));
        else this.brokerConfigs.delete(at.node);
        return;
      case 'groupConfig':
        if (value) this.groupConfigs.set(at.groupId, decodeNode<ConfigNode>(value));
        else this.groupConfigs.delete(at.groupId);
        return;
      case 'producerIds':
        if (value) this.nextProducerId = decodeNode<ProducerIdsNode>(value).nextProducerId;
        return;
      case 'brokerEpochs':
        if (value) this.lastBrokerEpoch = decodeNode<BrokerEpochsNode>(value).lastBrokerEpoch;
        return;
      case 'deletion': {
        const key = `${at.nodeId}/${at.topicId}`;
        if (value)
          this.deletions.set(key, { topicId: at.topicId, ...decodeNode<DeletionNode>(value) });
        else this.deletions.delete(key);
        return;
      }
      case 'acl':
        this.#applyAcl(at.id, value && decodeNode<Acl>(value));
        return;
      case 'scram':
        this.scramUsers.setDecoyKey(value && decodeNode<ScramNode>(value));
        return;
      case 'scramUser':
        this.rights.note();
        this.scramUsers.set(
          at.mechanism,
          at.user,
          value && fromNode(decodeNode<ScramCredentialNode>(value)),
        );
        return;
      case 'quota':
        this.quotas.set(at.entityName, value && decodeNode<QuotaValues>(value));
        return;
      case 'link':
        if (value) this.links.set(at.name, decodeNode<LinkNode>(value));
        else this.links.delete(at.name);
        return;
      case 'other':
    }
  }

  #applyAcl(id: Uuid, acl: Acl | null): void {
    this.rights.note();
    const known = this.acls.get(id);
    if (known !== undefined) this.aclIndex.remove(known);
    this.acls.delete(id);
    if (acl === null) return;
    this.acls.set(id, acl);
    this.aclIndex.add(acl);
  }

  #applyBroker(nodeId: NodeId, broker: BrokerNode | null): void {
    if (broker === null) this.brokers.delete(nodeId);
    else this.brokers.set(nodeId, broker);
    if (broker?.listeners.length === 0) this.hidden.add(nodeId);
    else this.hidden.delete(nodeId);
  }

  #applyTopic(
    name: string,
    value: Uint8Array | null,
    delta: ImageDelta,
    fresh: Map<string, PartitionAssignment[]>,
  ): void {
    const known = this.topics.get(name);
    if (value === null) {
      if (known === undefined) return;
      this.topics.delete(name);
      this.topicsById.delete(known.topicId);
      this.#byCollisionKey.delete(collisionKey(name));
      if (this.topicIgnoringCase(name) === name) this.#byLowerCase.delete(name.toLowerCase());
      this.#partitionCount -= known.partitions.length;
      delta.topics.delete(name);
      delta.deletedTopics.push({ name, topicId: known.topicId });
      fresh.delete(name);
      return;
    }
    const { topicId, mirrorOf } = decodeNode<TopicNode>(value);
    const isKnown = known?.topicId === topicId;
    if (isKnown && JSON.stringify(known.mirrorOf) === JSON.stringify(mirrorOf)) return;
    this.#put({
      name,
      topicId,
      isInternal: INTERNAL_TOPICS.has(name),
      // A mirror that becomes an ordinary topic keeps its partitions.
      partitions: isKnown ? known.partitions : [],
      ...(mirrorOf && { mirrorOf }),
    });
    delta.topics.add(name);
  }

  #applyPartition(
    name: string,
    partition: number,
    assignment: PartitionAssignment,
    delta: ImageDelta,
    fresh: Map<string, PartitionAssignment[]>,
  ): void {
    const topic = this.topics.get(name);
    if (topic === undefined) throw new Error(`a partition of the unknown topic ${name}`);
    let partitions = fresh.get(name);
    if (partitions === undefined) {
      partitions = [...topic.partitions];
      fresh.set(name, partitions);
      this.#put({ ...topic, partitions });
    }
    if (partitions[partition] === undefined) this.#partitionCount += 1;
    partitions[partition] = assignment;
    delta.topics.add(name);
  }

  #put(topic: TopicImage): void {
    this.topics.set(topic.name, topic);
    this.topicsById.set(topic.topicId, topic);
    this.#byCollisionKey.set(collisionKey(topic.name), topic.name);
    this.#byLowerCase.set(topic.name.toLowerCase(), topic.name);
  }
}
