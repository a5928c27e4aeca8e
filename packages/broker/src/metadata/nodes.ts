/**
 * Defines the types of the cluster's metadata. The metadata quorum stores the metadata in a tree (paths.ts). Each node
 * of the tree holds its value as JSON, so that a person can read the metadata log.
 */
import { utf8Decode, utf8Encode, type NodeId, type Uuid } from '@odradek/protocol';

export interface ClusterNode {
  readonly clusterId: string;
}

export interface ListenerAddress {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export interface BrokerNode {
  readonly nodeId: NodeId;
  /** Increases with each registration of the broker. Requests with an older epoch are fenced (KIP-631). */
  readonly brokerEpoch: number;
  /**
   * The directory id of the broker's storage, which the stored format calls `incarnation`. Emptied storage gets a new
   * one.
   */
  readonly incarnation: Uuid;
  /** New for each start of the broker (the incarnation id of KIP-631). Absent for a standalone broker. */
  readonly processId?: Uuid;
  readonly listeners: readonly ListenerAddress[];
  readonly rack: string | null;
  readonly fenced: boolean;
  /** The broker is about to stop and hands its leaderships over. It gets no new ones. */
  readonly inControlledShutdown?: true;
  /** Absent for a standalone broker, and after a registration with a controller of version 0.1.0. */
  readonly software?: Software;
}

/** What a member of a cluster runs. */
export interface Software {
  /** The version of Odradek. */
  readonly version: string;
  /** The supported levels of each feature. */
  readonly features: Readonly<Record<string, readonly [min: number, max: number]>>;
}

/** The finalized feature levels (features/levels.ts). */
export interface FeaturesNode {
  /** Increases with each change. */
  readonly epoch: number;
  readonly states: Readonly<Record<string, FeatureState>>;
}

export interface FeatureState {
  readonly level: number;
  /** The cluster has used this level, or an operator has set it. A broker that lacks it cannot join. */
  readonly floor?: number;
  /** An operator has set this level, so it does not rise by itself. */
  readonly ceiling?: number;
}

/**
 * Kept when a broker is unregistered, so that a later registration of the same id gets a larger epoch than all earlier
 * ones.
 */
export interface BrokerEpochsNode {
  readonly lastBrokerEpoch: number;
}

export interface TopicNode {
  readonly topicId: Uuid;
  readonly partitionCount: number;
  readonly mirrorOf?: MirrorOrigin;
}

/**
 * The source of a mirror topic. The mirror has a topic id of its own, so that it can be created again from the same
 * source.
 */
export interface MirrorOrigin {
  readonly clusterId: string;
  readonly topicId: Uuid;
  /** The settings that the mirror last got from the source and from its window (mirror/inheritance.ts). */
  readonly inherited?: ConfigNode;
  /** Whether the mirror is known to have missed no tombstone (mirror/completeness.ts). */
  readonly isComplete?: boolean;
  /** A client has deleted the first records of the mirror, so they are not copied again. */
  readonly isTrimmed?: boolean;
}

/** A link copies topics from or to another cluster (links/link-manager.ts). */
export interface LinkNode {
  /** `from`: the other cluster is the source of the topics. */
  readonly direction: LinkDirection;
  /** Addresses of the other cluster, such as "kafka-1:9092". */
  readonly addresses: readonly string[];
  /** Patterns for the names of the topics. */
  readonly topics: readonly string[];
  /** Patterns for the groups whose committed offsets are copied. */
  readonly groups: readonly string[];
  /** Settings of Kafka's clients for the connection to the other cluster. They contain secrets. */
  readonly settings: ConfigNode;
  /** Present after the promotion, which ends the copying. */
  readonly finished?: FinishedLink;
}

export type LinkDirection = 'from' | 'to';

export interface FinishedLink {
  /** What may be missing here, because the source could not be reached at the end. */
  readonly incomplete?: string;
  readonly topics: readonly string[];
}

export type ConfigNode = Readonly<Record<string, string>>;

export interface ProducerIdsNode {
  readonly nextProducerId: number;
}

export interface DeletionNode {
  readonly topic: string;
  readonly partitions: readonly number[];
}

export const encodeNode = (value: object): Uint8Array => utf8Encode(JSON.stringify(value));
export const decodeNode = <T>(bytes: Uint8Array): T => JSON.parse(utf8Decode(bytes)) as T;
