/** The parts of a broker that are available to its request handlers. */
import type {
  GroupCoordinator,
  ShareStateClient,
  ShareStateCoordinator,
  TransactionCoordinator,
} from '@odradek/coordinator';
import type {
  Clock,
  CreateTokenVerifier,
  Cryptography,
  Logger,
  Random,
  VolumeSpace,
} from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import type { QuorumMember } from '@odradek/quorum';
import type { LiveActors } from './actors/live-actor.ts';
import type { RequestBudget } from './connection/request-budget.ts';
import type { ReplicationThrottle } from './parts/cluster/replication-throttle.ts';
import type { ClusterController } from './parts/cluster/controller/cluster-controller.ts';
import type { Controller } from './controller/controller.ts';
import type { ProducerIds } from './controller/producer-ids.ts';
import type { ZooKeeperLink } from './parts/tree/zookeeper-link.ts';
import type { Features } from './features/features.ts';
import type { FetchSessions } from './fetch/fetch-sessions.ts';
import type { FollowedPartitions } from './fetch/followed-partitions.ts';
import type { InternalTopics } from './replicas/internal-topics.ts';
import type { MetadataImage } from './metadata/image.ts';
import type { ListenerAddress } from './metadata/nodes.ts';
import type { ClientQuotas } from './parts/quotas/client-quotas.ts';
import type { ReplicaManager } from './replicas/replica-manager.ts';
import type {
  AccessService,
  Forwarding,
  LinkService,
  RequestRelay,
  ServedApi,
  TreeService,
} from './service-interfaces.ts';
import type { CheckLogin } from './parts/security/sasl/passed-on.ts';
import type { Settings } from './config/settings.ts';
import type { Shares } from './parts/share-groups/delivery/shares.ts';
import type { MarkerWriter } from './parts/transactions/marker-writer.ts';
import type { TransactionGate } from './parts/transactions/transaction-gate.ts';
import type { CodecLoader } from './produce/codec-loader.ts';
import type { DecompressionLimit } from './produce/decompression-limit.ts';

export interface BrokerServices {
  /** Decides what the client of a connection may do. */
  readonly access: AccessService;
  /** Measures what clients use. */
  readonly quotas: ClientQuotas;
  readonly nodeId: NodeId;
  readonly image: MetadataImage;
  /** Knows which features all members of the cluster have. */
  readonly features: Features;
  readonly controller: Controller;
  readonly quorum: QuorumMember;
  /** Undefined while another broker of the cluster is the controller. */
  readonly clusterController: () => ClusterController | undefined;
  /** Forwards requests to the controller of a cluster. A standalone broker has none. */
  readonly forwarding?: Forwarding;
  /** Relays requests to leaders that clients cannot reach. A standalone broker has none. */
  readonly relay?: RequestRelay;
  /** Limits the rate of replication. A standalone broker has none. */
  readonly throttle?: ReplicationThrottle;
  /** The state machines that DescribeActors returns. */
  readonly actors: LiveActors;
  /** The part of the metadata tree that applications use. */
  readonly coordination: TreeService;
  /** The host can add a server for ZooKeeper's clients after the start of the broker. */
  readonly zookeeper: ZooKeeperLink;
  readonly producerIds: ProducerIds;
  readonly replicas: ReplicaManager;
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  /** Writes the markers that end transactions in partitions. */
  readonly markers: MarkerWriter;
  /** Stores the states of share partitions in the partitions of __share_group_state that this broker leads. */
  readonly shareStates: ShareStateCoordinator;
  /** Reads and writes the states of share partitions, wherever they are stored. */
  readonly sharePersister: ShareStateClient;
  /** Checks transactional appends with the coordinator of the transaction. */
  readonly transactionGate: TransactionGate;
  readonly internalTopics: InternalTopics;
  readonly fetchSessions: FetchSessions;
  /** Sends new records to all consumers that wait for them. */
  readonly followed: FollowedPartitions;
  /** Queues: the records that the members of share groups have, and their sessions. */
  readonly shares: Shares;
  /** `manager` is undefined if this broker cannot run links. The host adds it after the start of the broker. */
  readonly links: { manager: LinkService | undefined };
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
  readonly handlers: readonly ServedApi[];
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
  | 'access'
  | 'budget'
  | 'clock'
  | 'createTokenVerifier'
  | 'cryptography'
  | 'handlers'
  | 'image'
  | 'quotas'
  | 'random'
  | 'settings'
> & {
  /** Set in a gateway that passes logins on to its cluster. */
  readonly checkLogin?: CheckLogin | undefined;
};

/** The services that reads of clients need. A gateway has them, too. */
export type FetchServices = Pick<
  BrokerServices,
  | 'access'
  | 'budget'
  | 'clock'
  | 'fetchSessions'
  | 'followed'
  | 'image'
  | 'nodeId'
  | 'ownListeners'
  | 'relay'
  | 'settings'
  | 'throttle'
> & { readonly replicas: Pick<ReplicaManager, 'get'> };
