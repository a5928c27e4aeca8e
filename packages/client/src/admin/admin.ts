/** Defines `Admin`, the admin client. Its operations are implemented in the other files of this folder. */
import type { AbortSignalLike } from '@odradek/ports';
import { checkOptions, rejectBadOptions, type OptionTable } from '@odradek/ports/options';
import type { Uuid } from '@odradek/protocol';
import type { TopicSettings } from '../bus/topic-settings.ts';
import type { Cluster, TopicMetadata } from '../cluster/cluster.ts';
import type { CommittedOffset, OffsetToCommit } from '../consumer/group-coordinator.ts';
import type { StartingAt } from '../consumer/partition-state.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { ensureTopic } from '../cluster/described-topics.ts';
import { abortable, throwIfAborted, WAIT_OPTIONS } from '../errors/retry.ts';
import type { PasswordOptions, ScramUser } from '../sasl/users.ts';
import type { Acl, AclFilter } from './acls.ts';
import {
  ACL_FILTER,
  DESCRIBED_TOPIC,
  GROUP_FILTER,
  NEW_TOPIC,
  PASSWORD_OPTIONS,
  QUOTA_ENTITY,
} from './admin-options.ts';
import type { ActiveProducer, ClusterInfo, LogDir } from './cluster-info.ts';
import type { ConfigChange, ConfigEntry, ConfigResource } from './configs.ts';
import type { GroupDescription } from './group-description.ts';
import type { GroupFilter, GroupLag, GroupListing } from './groups.ts';
import { loadFunctions } from './load-functions.ts';
import type { AdminFunctions } from './load-functions.ts';
import { listPartitionOffsets, listTopicOffsets } from './offsets.ts';
import type { PartitionOffset } from './offsets.ts';
import type { QuorumInfo } from './quorum.ts';
import type { QuotaEntity, Quotas } from './quotas.ts';
import type {
  ElectionResult,
  ElectionType,
  OngoingReassignment,
  Reassignment,
} from './replicas.ts';
import type { GivenUp } from '../queue/admin/given-up.ts';
import type { ShareGroupOffset } from '../queue/admin/share-groups.ts';
import type { TopicDifference } from './topic-differences.ts';
import type { NewTopic } from './topics.ts';

/** The option of methods that change something. */
export interface ValidateOnly {
  /**
   * Only checks whether the change is possible, and changes nothing.
   *
   * @defaultValue false
   */
  readonly validateOnly?: boolean;
}

const VALIDATE_ONLY: OptionTable<ValidateOnly> = { validateOnly: 'truthy' };

/**
 * Creates topics, changes configurations, and shows and manages groups, partitions, brokers, ACLs, users and quotas.
 * Each bus has an administrator: `bus.admin`.
 *
 * Each method sends its request to the right broker and resolves with the answer. If a request fails and a retry can
 * help, it is repeated for up to `retry.timeoutMs` (a minute by default). If the broker still reports an error, the
 * method rejects with `BrokerError`. Its `errorName` is Kafka's name of the error.
 *
 * A web page loads the code of these methods when it first calls one.
 *
 * @example
 * ```js
 * import { Admin, Cluster, createClientHost } from 'odradek';
 *
 * const cluster = new Cluster(createClientHost(), { bootstrap: [{ host: '127.0.0.1', port: 9092 }] });
 * const admin = new Admin(cluster); // or bus.admin
 * console.log((await admin.listTopics()).map(({ name }) => name));
 * cluster.close();
 * ```
 */
export class Admin {
  readonly #cluster: Cluster;
  readonly #signal: AbortSignalLike | undefined;

  /** @param signal - ends waiting in all methods, see `with` */
  constructor(cluster: Cluster, options: { readonly signal?: AbortSignalLike } = {}) {
    checkOptions('Admin', options, WAIT_OPTIONS);
    const { signal } = options;
    this.#cluster = cluster;
    this.#signal = signal;
  }

  /**
   * Returns an `Admin` whose methods reject with `ClientClosed` when the signal is aborted. The broker may still carry
   * out a request that it has received.
   */
  with(options: { readonly signal: AbortSignalLike }): Admin {
    return new Admin(this.#cluster, options);
  }

  /**
   * Creates a topic, and resolves when the controller has created it.
   *
   * @throws BrokerError TOPIC_ALREADY_EXISTS, or INVALID_REPLICATION_FACTOR if there are fewer brokers than replicas
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092' });
   * await bus.admin.createTopic({ name: 'prices', partitions: 3, configs: { 'cleanup.policy': 'compact' } });
   * console.log((await bus.admin.describeTopic('prices')).partitions.length);
   * await bus.admin.deleteTopic('prices');
   * await bus.close();
   * ```
   */
  createTopic(topic: NewTopic, options: ValidateOnly = {}): Promise<void> {
    return this.createTopics([topic], options);
  }

  /**
   * Creates a topic as `topic()` describes it, unless the topic exists. Resolves with true if this call has created the
   * topic. If the broker's answer was lost, the result can be false although this call has created it. An existing
   * topic does not change: `topicDifferences` compares it with the description.
   *
   * @example
   * ```js
   * import { connect, topic } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092' });
   * const notes = topic('notes', { keep: 'latest' });
   * console.log(await bus.admin.ensureTopic(notes)); // true at the first start, then false
   * await bus.close();
   * ```
   */
  ensureTopic(topic: TopicSettings & { readonly name: string }): Promise<boolean> {
    return (
      rejectBadOptions('admin.ensureTopic', topic, DESCRIBED_TOPIC) ??
      this.#do((cluster) => ensureTopic(cluster, topic))
    );
  }

  /** Creates several topics in one request. Rejects with the first error; the other topics may have been created. */
  createTopics(topics: readonly NewTopic[], options: ValidateOnly = {}): Promise<void> {
    const rejected = rejectBadOptions('admin.createTopics', options, VALIDATE_ONLY);
    if (rejected !== undefined) return rejected;
    const { validateOnly = false } = options;
    return this.#call((functions, cluster) => {
      for (const topic of topics) checkOptions('admin.createTopics', topic, NEW_TOPIC);
      return functions.createTopics(cluster, topics, validateOnly);
    });
  }

  /**
   * Deletes a topic with all its records.
   *
   * @throws BrokerError UNKNOWN_TOPIC_OR_PARTITION
   */
  deleteTopic(name: string): Promise<void> {
    return this.#call((functions, cluster) => functions.deleteTopics(cluster, [name]));
  }

  /** Deletes several topics in one request. Rejects with the first error; the other topics may have been deleted. */
  deleteTopics(names: readonly string[]): Promise<void> {
    return this.#call((functions, cluster) => functions.deleteTopics(cluster, names));
  }

  /** Describes all topics that this client may see, internal ones included. Sorted by name. */
  listTopics(): Promise<readonly TopicMetadata[]> {
    return this.#call((functions, cluster) => functions.listTopics(cluster));
  }

  /**
   * Describes a topic: its partitions with their leaders, replicas and in-sync replicas.
   *
   * @throws BrokerError UNKNOWN_TOPIC_OR_PARTITION
   */
  describeTopic(name: string): Promise<TopicMetadata> {
    return this.#do((cluster) => cluster.topic(name));
  }

  /**
   * Compares an existing topic with the settings `keep` and `partitions` of its description. Resolves with the settings
   * that differ, or with an empty list. Settings can differ if another program has created the topic, or if somebody
   * has changed it.
   *
   * @throws BrokerError UNKNOWN_TOPIC_OR_PARTITION
   *
   * @example
   * ```js
   * import { connect, topic } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092' });
   * await bus.admin.createTopic({ name: 'notes' });
   * const notes = topic('notes', { keep: 'latest' });
   * for (const { name, described, actual } of await bus.admin.topicDifferences(notes))
   *   console.log(`${name} is ${actual}, not ${described}`); // cleanup.policy is delete, not compact
   * await bus.close();
   * ```
   */
  topicDifferences(
    topic: TopicSettings & { readonly name: string },
  ): Promise<readonly TopicDifference[]> {
    return (
      rejectBadOptions('admin.topicDifferences', topic, DESCRIBED_TOPIC) ??
      this.#call((functions, cluster) => functions.topicDifferences(cluster, topic))
    );
  }

  /**
   * Adds partitions to a topic. Afterwards, new records may go to another partition than earlier records with the same
   * key.
   *
   * @param count - the new total number of partitions
   */
  createPartitions(topic: string, count: number, options: ValidateOnly = {}): Promise<void> {
    const rejected = rejectBadOptions('admin.createPartitions', options, VALIDATE_ONLY);
    if (rejected !== undefined) return rejected;
    const { validateOnly = false } = options;
    return this.#call((functions, cluster) =>
      functions.createPartitions(cluster, topic, count, validateOnly),
    );
  }

  /**
   * Looks up an offset in each partition of a topic: that of the first record ('earliest'), of the end of the log
   * ('latest'), or of the first record at or after a time. If a partition has no record at or after this time, its
   * offset is -1. The result is sorted by partition.
   *
   * @param partitions - the partitions to look up; all when left out
   */
  listOffsets(
    topic: string,
    at: StartingAt,
    partitions?: readonly number[],
  ): Promise<readonly PartitionOffset[]> {
    return this.#do((cluster) => listTopicOffsets(cluster, topic, at, partitions));
  }

  /**
   * The same as `listOffsets` for partitions of many topics, with one request for each leader. The result has the order
   * of `partitions`.
   */
  listPartitionOffsets(
    partitions: readonly TopicPartition[],
    at: StartingAt,
  ): Promise<readonly PartitionOffset[]> {
    return this.#do((cluster) => listPartitionOffsets(cluster, partitions, at));
  }

  /**
   * Deletes all records before the given offset of each partition. The offset -1 deletes all records up to the high
   * watermark. Resolves with the offsets at which the partitions now begin.
   *
   * @throws BrokerError OFFSET_OUT_OF_RANGE for an offset beyond the high watermark, POLICY_VIOLATION for a topic that
   * is only compacted
   */
  deleteRecords(before: readonly PartitionOffset[]): Promise<readonly PartitionOffset[]> {
    return this.#call((functions, cluster) => functions.deleteRecords(cluster, before));
  }

  /** The configuration of a topic, with the defaults that apply to it. */
  topicConfig(topic: string): Promise<readonly ConfigEntry[]> {
    return this.#call((functions, cluster) => functions.describeConfig(cluster, { topic }, null));
  }

  /**
   * The configuration of a topic, a broker or a group, with the defaults that apply to it.
   *
   * @param keys - the names to return; null for all
   */
  describeConfig(
    resource: ConfigResource,
    keys: readonly string[] | null = null,
  ): Promise<readonly ConfigEntry[]> {
    return this.#call((functions, cluster) => functions.describeConfig(cluster, resource, keys));
  }

  /**
   * Changes the configuration of a topic, a broker or a group. Keys that are not named keep their values.
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092', producer: { mayCreateTopics: true } });
   * await bus.send('events', { value: 'hello' });
   * await bus.admin.alterConfig({ topic: 'events' }, { 'retention.ms': '3600000', 'max.message.bytes': null });
   * await bus.close();
   * ```
   */
  alterConfig(
    resource: ConfigResource,
    changes: Readonly<Record<string, ConfigChange>>,
    options: ValidateOnly = {},
  ): Promise<void> {
    const rejected = rejectBadOptions('admin.alterConfig', options, VALIDATE_ONLY);
    if (rejected !== undefined) return rejected;
    const { validateOnly = false } = options;
    return this.#call((functions, cluster) =>
      functions.alterConfig(cluster, resource, changes, validateOnly),
    );
  }

  /** All topics and brokers, in the form that `describeConfig` takes. */
  listConfigResources(): Promise<readonly ConfigResource[]> {
    return this.#call((functions, cluster) => functions.listConfigResources(cluster));
  }

  /** The groups of all brokers with their types and states, sorted by id. */
  listGroups(filter: GroupFilter = {}): Promise<readonly GroupListing[]> {
    return (
      rejectBadOptions('admin.listGroups', filter, GROUP_FILTER) ??
      this.#call((functions, cluster) => functions.listGroups(cluster, filter))
    );
  }

  /**
   * Describes a group of any type: its state and epoch, and its members with their partitions.
   *
   * @throws BrokerError GROUP_ID_NOT_FOUND
   */
  describeGroup(groupId: string): Promise<GroupDescription> {
    return this.#call((functions, cluster) => functions.describeGroup(cluster, groupId));
  }

  /** The committed offsets of a group, sorted by topic and partition. */
  listGroupOffsets(groupId: string): Promise<readonly CommittedOffset[]> {
    return this.#call((functions, cluster) => functions.listGroupOffsets(cluster, groupId));
  }

  /**
   * How far a group is behind: the committed offset, the end of the log and the lag of each partition. The result
   * includes each partition that has a committed offset or is assigned to a member of the group.
   *
   * For a share group, which reads a topic as a queue (see `Bus.queue`), `committedOffset` is the offset of the first
   * message that is not finished. A message is finished when the group will not deliver it again, for example because a
   * member has accepted or rejected it.
   *
   * @throws BrokerError GROUP_ID_NOT_FOUND
   */
  groupLag(groupId: string): Promise<readonly GroupLag[]> {
    return this.#call((functions, cluster) =>
      functions.groupLag(cluster, groupId, (partitions) =>
        listPartitionOffsets(cluster, partitions, 'latest'),
      ),
    );
  }

  /**
   * Sets committed offsets of a group, for example to read records again. The group must have no members: stop its
   * consumers first.
   *
   * @throws CommitFailed when the group has members
   */
  setGroupOffsets(groupId: string, offsets: readonly OffsetToCommit[]): Promise<void> {
    return this.#call((functions, cluster) => functions.setGroupOffsets(cluster, groupId, offsets));
  }

  /**
   * Deletes committed offsets of a group. The group must not be subscribed to the topics.
   *
   * @throws BrokerError GROUP_SUBSCRIBED_TO_TOPIC
   */
  deleteGroupOffsets(groupId: string, partitions: readonly TopicPartition[]): Promise<void> {
    return this.#call((functions, cluster) =>
      functions.deleteGroupOffsets(cluster, groupId, partitions),
    );
  }

  /**
   * Lists the start offsets of a share group, sorted by topic and partition. A share group reads a topic as a queue
   * (see `Bus.queue`). In each partition, the group has finished all messages before the start offset, and will not
   * deliver them again.
   */
  listShareGroupOffsets(groupId: string): Promise<readonly ShareGroupOffset[]> {
    return this.#call((functions, cluster) => functions.listShareGroupOffsets(cluster, groupId));
  }

  /**
   * Lists what a share group has given up: messages whose last attempt has failed, that a member has rejected, or that
   * were deleted before a member had processed them.
   */
  listGivenUp(groupId: string): Promise<GivenUp> {
    return this.#call((functions, cluster) =>
      functions.listGivenUp(cluster, groupId, (partitions, at) =>
        this.listPartitionOffsets(partitions, at),
      ),
    );
  }

  /**
   * Sets the start offsets of a share group (see `listShareGroupOffsets`). The group then delivers all messages from
   * these offsets on, even finished ones. The group must have no members: stop them before this call.
   *
   * @throws BrokerError NON_EMPTY_GROUP, GROUP_ID_NOT_FOUND
   */
  setShareGroupOffsets(groupId: string, offsets: readonly PartitionOffset[]): Promise<void> {
    return this.#call((functions, cluster) =>
      functions.setShareGroupOffsets(cluster, groupId, offsets),
    );
  }

  /**
   * Deletes the offsets that a share group has stored for these topics. The group then no longer knows which of their
   * messages it has finished, for example by accepting or rejecting them. The group must have no members.
   *
   * @throws BrokerError NON_EMPTY_GROUP, GROUP_ID_NOT_FOUND
   */
  deleteShareGroupOffsets(groupId: string, topics: readonly string[]): Promise<void> {
    return this.#call((functions, cluster) =>
      functions.deleteShareGroupOffsets(cluster, groupId, topics),
    );
  }

  /**
   * Deletes a group with its committed offsets. The group must have no members.
   *
   * @throws BrokerError NON_EMPTY_GROUP, GROUP_ID_NOT_FOUND
   */
  deleteGroup(groupId: string): Promise<void> {
    return this.#call((functions, cluster) => functions.deleteGroup(cluster, groupId));
  }

  /** The cluster's id, its controller and its brokers. */
  describeCluster(): Promise<ClusterInfo> {
    return this.#call((functions, cluster) => functions.describeCluster(cluster));
  }

  /**
   * The data directories of all brokers, with the size of each replica. Rejects if one of the brokers cannot be
   * reached.
   */
  describeLogDirs(): Promise<readonly LogDir[]> {
    return this.#call((functions, cluster) => functions.describeLogDirs(cluster));
  }

  /** The idempotent and transactional producers that have written to the partitions lately. */
  describeProducers(partitions: readonly TopicPartition[]): Promise<readonly ActiveProducer[]> {
    return this.#call((functions, cluster) => functions.describeProducers(cluster, partitions));
  }

  /**
   * The metadata quorum: its leader, its voters and observers, and how much of the log each of them has. Resolves with
   * undefined if the broker has no quorum or cannot describe it.
   */
  describeQuorum(): Promise<QuorumInfo | undefined> {
    return this.#call((functions, cluster) => functions.describeQuorum(cluster));
  }

  /**
   * Makes a node a voter of the metadata quorum. The node must run as an observer. Resolves when the change is
   * committed.
   *
   * @param directoryId - the id of the node's metadata directory, see `describeQuorum`
   */
  addVoter(nodeId: number, directoryId: Uuid): Promise<void> {
    return this.#call((functions, cluster) => functions.addVoter(cluster, nodeId, directoryId));
  }

  /**
   * Removes a voter from the metadata quorum. The voter need not be running. Resolves when the change is committed. The
   * node does not become a voter again by itself, even if its configuration lists it as a voter.
   *
   * @param directoryId - the id of the node's metadata directory, see `describeQuorum`
   */
  removeVoter(nodeId: number, directoryId: Uuid): Promise<void> {
    return this.#call((functions, cluster) => functions.removeVoter(cluster, nodeId, directoryId));
  }

  /**
   * Starts to move partitions to other brokers, or cancels moves. Resolves before the records are copied:
   * `listReassignments` shows which moves are in progress.
   */
  alterReassignments(reassignments: readonly Reassignment[]): Promise<void> {
    return this.#call((functions, cluster) => functions.alterReassignments(cluster, reassignments));
  }

  /** The moves of partitions that are in progress, of all topics. */
  listReassignments(): Promise<readonly OngoingReassignment[]> {
    return this.#call((functions, cluster) => functions.listReassignments(cluster));
  }

  /**
   * Elects leaders. If the election of a single partition fails, the call does not reject: check `errorCode` in the
   * results.
   *
   * @param partitions - null for all partitions. The results then leave out those that need no election.
   */
  electLeaders(
    type: ElectionType,
    partitions: readonly TopicPartition[] | null,
  ): Promise<readonly ElectionResult[]> {
    return this.#call((functions, cluster) => functions.electLeaders(cluster, type, partitions));
  }

  /**
   * Removes a broker from the cluster. Call this method only if the broker will not start again. Partitions keep the
   * broker in their replica lists until you move them to other brokers.
   */
  unregisterBroker(nodeId: number): Promise<void> {
    return this.#call((functions, cluster) => functions.unregisterBroker(cluster, nodeId));
  }

  /** The ACLs that the filter selects. Without a filter, all ACLs. */
  listAcls(filter: AclFilter = {}): Promise<readonly Acl[]> {
    return (
      rejectBadOptions('admin.listAcls', filter, ACL_FILTER) ??
      this.#call((functions, cluster) => functions.listAcls(cluster, filter))
    );
  }

  /**
   * Creates ACLs. An ACL that exists already is no error. As soon as one ACL exists, all clients need permissions. So
   * Odradek refuses a first ACL after which its creator could not change ACLs any more.
   *
   * @throws BrokerError CLUSTER_AUTHORIZATION_FAILED, INVALID_REQUEST
   */
  createAcls(acls: readonly Acl[]): Promise<void> {
    return this.#call((functions, cluster) => functions.createAcls(cluster, acls));
  }

  /** Deletes the ACLs that at least one filter selects, and resolves with them. The filter `{}` selects all ACLs. */
  deleteAcls(filters: readonly AclFilter[]): Promise<readonly Acl[]> {
    return this.#call((functions, cluster) => {
      for (const filter of filters) checkOptions('admin.deleteAcls', filter, ACL_FILTER);
      return functions.deleteAcls(cluster, filters);
    });
  }

  /** The users who can log in with SCRAM, with their mechanisms. */
  listUsers(): Promise<readonly ScramUser[]> {
    return this.#call((functions, cluster) => functions.listUsers(cluster));
  }

  /**
   * Creates a user who can log in with SCRAM, or changes the password. The client salts and hashes the password, so
   * the broker never receives it.
   *
   * @throws RangeError when the password is empty
   */
  setPassword(user: string, password: string, options: PasswordOptions = {}): Promise<void> {
    return (
      rejectBadOptions('admin.setPassword', options, PASSWORD_OPTIONS) ??
      this.#call((functions, cluster) => functions.setPassword(cluster, user, password, options))
    );
  }

  /**
   * Deletes a user. Odradek also ends the user's sessions, while Apache Kafka lets them continue.
   *
   * @throws BrokerError RESOURCE_NOT_FOUND
   */
  removeUser(user: string): Promise<void> {
    return this.#call((functions, cluster) => functions.removeUser(cluster, user));
  }

  /** The quotas whose entity has the names of the filter, such as `{ user: 'alice' }`. Without a filter, all quotas. */
  listQuotas(filter: QuotaEntity = {}): Promise<readonly Quotas[]> {
    return (
      rejectBadOptions('admin.listQuotas', filter, QUOTA_ENTITY) ??
      this.#call((functions, cluster) => functions.listQuotas(cluster, filter))
    );
  }

  /**
   * Sets quotas of one entity, by Kafka's keys, such as `{ producer_byte_rate: 1048576 }`. Null removes a quota. Quotas
   * that are not named keep their values.
   *
   * @throws BrokerError INVALID_REQUEST
   */
  alterQuotas(entity: QuotaEntity, values: Readonly<Record<string, number | null>>): Promise<void> {
    return (
      rejectBadOptions('admin.alterQuotas', entity, QUOTA_ENTITY) ??
      this.#call((functions, cluster) => functions.alterQuotas(cluster, entity, values))
    );
  }

  #call<T>(work: (functions: AdminFunctions, cluster: Cluster) => Promise<T>): Promise<T> {
    return this.#do(async (cluster) => work(await loadFunctions(cluster, this.#signal), cluster));
  }

  async #do<T>(work: (cluster: Cluster) => Promise<T>): Promise<T> {
    throwIfAborted(this.#signal);
    return abortable(work(this.#cluster), this.#signal);
  }
}
