/** The interface between the broker's core and its optional parts (docs/internals/architecture.md, "The core and the parts"). */
import type { PartitionReplica } from '@odradek/replication';
import type { LiveActors } from '../actors/live-actor.ts';
import type { BrokerOptions } from '../broker-options.ts';
import type { Settings } from '../config/settings.ts';
import type { Handler } from '../handlers/handler.ts';
import type { ClusterMember } from '../membership/cluster-member.ts';
import type { ImageDelta, MetadataImage } from '../metadata/image.ts';
import type { MetricFamily } from '@odradek/ports/metric-types';
import type { NodeId } from '@odradek/protocol';
import type { Features } from '../features/features.ts';
import type { Identity } from './identity-file.ts';
import type { BrokerServices } from '../services.ts';

/** An API's key, and its lowest and highest version. */
export type ApiRange = readonly [key: number, min: number, max: number];

/** What the core knows of a part before it is loaded. */
export interface PartDeclaration {
  readonly name: string;
  /** The first request for one of these APIs loads the part. ApiVersions lists them. */
  readonly apis: readonly ApiRange[];
  /** Keys of APIs that the part only refuses. ApiVersions does not list them. */
  readonly refusedApis?: readonly number[];
  /** Parts whose services this one uses. They are loaded with it. */
  readonly needs?: readonly string[];
  /** Whether the configuration or the stored data asks for the part. */
  isWanted?(facts: { readonly settings: Settings; readonly image: MetadataImage }): boolean;
  /** The broker does not start without a guard that is wanted. */
  readonly isGuard?: boolean;
  load(): Promise<Part<never, object>>;
}

/** `Needs` are the services that the part uses, and `Own` those that it adds. */
export interface Part<Needs, Own extends object = object> {
  readonly handlers: readonly Handler[];
  /** Called before the metadata quorum starts, in a member of a cluster. */
  join?(broker: BrokerFacts): ClusterMember;
  start(services: Needs, host: BrokerOptions): RunningPart<Own>;
}

export interface RunningPart<Own extends object = object> {
  /** Added to the services that all handlers get. */
  readonly services?: Own;
  readonly actors?: LiveActors;
  metrics?(): readonly MetricFamily[];
  /** What an operator should know now, as sentences. */
  problems?(): readonly string[];
  /** A replica of this broker has become the leader, or has stopped being it. */
  roleChanged?(replica: PartitionReplica): void;
  /** Called once the logs are recovered. */
  metadataChanged?(delta: ImageDelta): void;
  /** The broker has begun to serve clients. */
  serve?(): void;
  /** The broker begins to stop, and still answers requests. */
  stop?(): void;
  /** The requests in progress have had their time. Those that still wait must be answered now. */
  close?(): void;
}

/** What is known of a broker before its core exists. `core`, `cluster` and `knownIdentity` follow during the start. */
export interface BrokerFacts {
  readonly options: BrokerOptions;
  readonly nodeId: NodeId;
  readonly image: MetadataImage;
  readonly settings: Settings;
  readonly features: Features;
  readonly isMember: boolean;
  readonly isBehind: boolean;
  readonly knownIdentity: Identity;
  readonly cluster: ClusterMember | undefined;
  readonly core: { readonly services: BrokerServices } | undefined;
}
