/** What the core offers to request handlers and to the parts. Each part adds its own (parts/NAME/services.ts). */
import type {
  Clock,
  CreateTokenVerifier,
  Cryptography,
  Logger,
  Random,
  RoomInspector,
  VolumeSpace,
} from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import type { QuorumMember } from '@odradek/quorum';
import type { LiveActors } from './actors/live-actor.ts';
import type { RequestBudget } from './connection/request-budget.ts';
import type { Controller } from './controller/controller.ts';
import type { ProducerIds } from './controller/producer-ids.ts';
import type { Features } from './features/features.ts';
import type { FetchSessions } from './fetch/fetch-sessions.ts';
import type { FollowedPartitions } from './fetch/followed-partitions.ts';
import type { InternalTopics } from './replicas/internal-topics.ts';
import type { MetadataImage } from './metadata/image.ts';
import type { ListenerAddress } from './metadata/nodes.ts';
import type { ReplicaManager } from './replicas/replica-manager.ts';
import type { ApiTable, Forwarding, RequestRelay } from './service-interfaces.ts';
import type { Settings } from './config/settings.ts';
import type { CodecLoader } from './produce/codec-loader.ts';
import type { DecompressionLimit } from './produce/decompression-limit.ts';
import type { AccessGate } from './security/access-gate.ts';
import type { Logins } from './security/logins.ts';
import type { Quotas } from './quotas/client-quota.ts';
import type { TransactionalProducers } from './produce/transactional-producers.ts';
import type { ClusterMember } from './membership/cluster-member.ts';
import type { SendToPeer } from './membership/peer-requests.ts';
import type { FollowerFetches } from './membership/replication.ts';

export interface BrokerServices {
  /** Decides what the client of a connection may do. */
  readonly access: AccessGate;
  /** From the part `security`, which runs if a listener has SASL. */
  readonly logins?: Logins;
  /** From the part `quotas`, which runs if a client has a quota. */
  readonly quotas?: Quotas;
  /** From the part `transactions`, which requests with a transactional id wait for. */
  readonly transactionalProducers?: TransactionalProducers;
  /** As in the broker's options. */
  readonly whyReadOnly?: ((topic?: string) => string | undefined) | undefined;
  /** As in the broker's options. */
  readonly restoredMs?: number | undefined;
  readonly copiesAside?: ((topic: string) => Promise<readonly string[]>) | undefined;
  /** Answers InspectRooms. Set if the host runs the rooms of an app. */
  readonly inspectRooms?: RoomInspector | undefined;
  /** A standalone broker has none. */
  readonly cluster: ClusterMember | undefined;
  /** Undefined for a standalone broker. */
  readonly sendToPeer: SendToPeer | undefined;
  readonly nodeId: NodeId;
  readonly image: MetadataImage;
  /** Knows which features all members of the cluster have. */
  readonly features: Features;
  readonly controller: Controller;
  readonly quorum: QuorumMember;
  /** Forwards requests to the controller of a cluster. A standalone broker has none. */
  readonly forwarding?: Forwarding;
  /** Relays requests to leaders that clients cannot reach. A standalone broker has none. */
  readonly relay?: RequestRelay;
  /** A standalone broker has no followers. */
  readonly followerFetches?: FollowerFetches;
  /** The state machines that DescribeActors returns. */
  readonly actors: () => LiveActors;
  readonly producerIds: ProducerIds;
  readonly replicas: ReplicaManager;
  readonly internalTopics: InternalTopics;
  readonly fetchSessions: FetchSessions;
  /** Sends new records to all consumers that wait for them. */
  readonly followed: FollowedPartitions;
  /** Limits the requests in progress over all connections. */
  readonly budget: RequestBudget;
  /** Limits how many bytes one produce request may decompress. */
  readonly decompressionLimit: DecompressionLimit;
  /** Loads the codecs that produce requests need, if the host does not have them from the start. */
  readonly codecLoader: CodecLoader;
  readonly settings: Settings;
  readonly clock: Clock;
  readonly random: Random;
  /** Undefined if the host has none. */
  readonly cryptography: Cryptography | undefined;
  /** Undefined if the host has none. */
  readonly createTokenVerifier: CreateTokenVerifier | undefined;
  readonly logger: Logger;
  readonly apis: ApiTable;
  /** This broker's listener addresses. If no other broker can connect to it, the metadata does not contain them. */
  readonly ownListeners: () => readonly ListenerAddress[];
  /** The listener address of a node that is a controller and not a broker. Brokers have none here. */
  readonly controllerAddress?: (
    listenerName: string,
  ) => { readonly host: string; readonly port: number } | undefined;
  /** The place of the data, for DescribeLogDirs: a folder, or "memory". */
  readonly dataLocation: string;
  /** The space on the disk. Undefined if it is not known. */
  readonly dataSpace: () => Promise<VolumeSpace | undefined>;
}

/** The services that client connections need. A gateway has no others. */
export type ConnectionServices = Pick<
  BrokerServices,
  'access' | 'apis' | 'budget' | 'clock' | 'image' | 'logins' | 'quotas' | 'settings'
>;

/** The services that reads of clients need. A gateway has them, too. */
export type FetchServices = Pick<
  BrokerServices,
  | 'access'
  | 'budget'
  | 'clock'
  | 'fetchSessions'
  | 'followed'
  | 'followerFetches'
  | 'image'
  | 'nodeId'
  | 'ownListeners'
  | 'relay'
  | 'settings'
> & { readonly replicas: Pick<ReplicaManager, 'get'> };
