/**
 * Handles the controller's changes to topics and configurations, and those of the parts. The controller runs on the leader
 * of the metadata quorum. It checks each request against its own copy of the metadata (the image), and then proposes
 * the change to the quorum. The change is complete once it has been committed and applied to the image.
 */
import type { Random } from '@odradek/ports';
import { ErrorCode, leaderEpoch, type NodeId, type Uuid } from '@odradek/protocol';
import type { QuorumMember, TreeOp } from '@odradek/quorum';
import type { MetadataImage, TopicImage } from '../metadata/image.ts';
import { encodeNode, type ConfigNode, type MirrorOrigin } from '../metadata/nodes.ts';
import {
  CLUSTER_PATH,
  GROUP_CONFIGS_PATH,
  PRODUCER_IDS_PATH,
  ROOT_PATHS,
  deletionPath,
  topicPath,
} from '../metadata/paths.ts';
import { splitIntoProposals, partitionOp } from './broker-changes.ts';
import {
  configOf,
  configOp,
  configPathOf,
  tooManyConfigs,
  type ConfigResource,
} from './change-configs.ts';
import { decideCreatePartitions } from './create-partitions.ts';
import {
  decideCreateTopic,
  type NewTopic,
  type TopicDefaults,
  type TopicRequest,
} from './create-topics.ts';
import { decideDeleteTopic } from './delete-topic.ts';
import { decided, refuse, type Decision } from './outcome.ts';
import { ProducerIdBlocks, firstProducerId } from './producer-ids.ts';
import { CONFLICTS, propose } from './propose.ts';
import { decideNewBrokerEpoch, decideRegistration, type Registration } from './register-broker.ts';
import { collisionKey } from './topic-name.ts';
import { KeyedMutex } from './keyed-mutex.ts';

/** After this many conflicts with other changes a change fails, and the client has to repeat it. */
const TRIES_MAX = 5;

export interface ControllerOptions {
  readonly quorum: QuorumMember;
  readonly image: MetadataImage;
  readonly random: Random;
  readonly topicDefaults: () => Omit<TopicDefaults, 'partitionsUnderWay'>;
  readonly isTopicDeletionEnabled: () => boolean;
}

export interface NewEpoch {
  readonly topic: string;
  readonly partition: number;
  /** The minimum of the new leader epoch. No batch that the log will contain may have a larger epoch. */
  readonly atLeast: number;
}

export type { ConfigResource } from './change-configs.ts';

export class Controller {
  readonly #quorum: QuorumMember;
  readonly #image: MetadataImage;
  readonly #random: Random;
  readonly #options: ControllerOptions;
  readonly #mutex = new KeyedMutex();
  readonly #producerIdBlocks: ProducerIdBlocks;
  #partitionsUnderWay = 0;

  constructor(options: ControllerOptions) {
    this.#quorum = options.quorum;
    this.#image = options.image;
    this.#random = options.random;
    this.#producerIdBlocks = new ProducerIdBlocks(options.random);
    this.#options = options;
  }

  /**
   * Creates the cluster id and the root nodes when a cluster starts for the first time. A second call changes nothing.
   */
  async formatCluster(clusterId: string, more: readonly TreeOp[] = []): Promise<void> {
    if (this.#image.clusterId !== '') return;
    const folders = ROOT_PATHS.map((path): TreeOp => ({
      op: 'create',
      path,
      value: encodeNode({}),
    }));
    const cluster: TreeOp = { op: 'create', path: CLUSTER_PATH, value: encodeNode({ clusterId }) };
    const ids: TreeOp = {
      op: 'create',
      path: PRODUCER_IDS_PATH,
      value: encodeNode({ nextProducerId: firstProducerId(this.#random) }),
    };
    const result = await this.#propose([...folders, cluster, ids, ...more], 'the cluster');
    if (!result.ok) throw new Error(`the metadata log cannot be formatted: ${result.message}`);
  }

  /** Begins a new epoch of a standalone broker after an unclean stop. */
  beginNewBrokerEpoch(nodeId: NodeId): Promise<void> {
    return this.#changeBroker(nodeId, decideNewBrokerEpoch(nodeId, this.#image));
  }

  /** Registers a standalone broker. */
  registerBroker(registration: Registration): Promise<void> {
    return this.#changeBroker(registration.nodeId, decideRegistration(registration, this.#image));
  }

  async #changeBroker(nodeId: NodeId, ops: readonly TreeOp[]): Promise<void> {
    for (const part of splitIntoProposals(ops)) {
      const result = await this.#propose(part, `broker ${nodeId}`);
      if (!result.ok) throw new Error(`the broker cannot be registered: ${result.message}`);
    }
  }

  createTopic(request: TopicRequest, validateOnly: boolean): Promise<Decision<NewTopic>> {
    return this.#inTurn(request.name, async () => {
      const decision = decideCreateTopic(
        request,
        this.#image,
        this.#topicDefaults(),
        this.#newUuid(),
        this.#random,
      );
      if (!decision.ok || validateOnly) return decision;
      const { ops, numPartitions } = decision.value;
      const committed = await this.#proposePartitions(
        ops,
        numPartitions,
        `topic "${request.name}"`,
      );
      return committed.ok ? decision : committed;
    });
  }

  /** Deletes the topic if it still has this topic id. */
  deleteTopic({ name, topicId }: TopicImage): Promise<Decision<null>> {
    return this.#inTurn(name, async () => {
      for (let tries = 1; ; tries++) {
        const topic = this.#image.topics.get(name);
        if (topic?.topicId !== topicId) return unknownTopic(name);
        const isEnabled = this.#options.isTopicDeletionEnabled();
        const decision = decideDeleteTopic(topic, this.#image, isEnabled);
        if (!decision.ok) return decision;
        const result = await this.#propose(decision.value, `topic "${name}"`);
        if (result.ok || !CONFLICTS.has(result.errorCode) || tries === TRIES_MAX) return result;
        // A pending deletion was added or removed meanwhile. When this empty change is committed, the image contains
        // it.
        const caughtUp = await this.#propose([], `topic "${name}"`);
        if (!caughtUp.ok) return caughtUp;
      }
    });
  }

  createPartitions(
    name: string,
    count: number,
    assignments: readonly { readonly brokerIds: readonly number[] }[] | null,
    validateOnly: boolean,
  ): Promise<Decision<null>> {
    return this.#inTurn(name, async () => {
      const topic = this.#image.topics.get(name);
      if (topic === undefined) return unknownTopic(name);
      const decision = decideCreatePartitions(
        topic,
        count,
        assignments,
        this.#image,
        this.#topicDefaults(),
        this.#random,
      );
      if (!decision.ok) return decision;
      if (validateOnly) return decided(null);
      const added = count - topic.partitions.length;
      return this.#proposePartitions(decision.value, added, `topic "${name}"`);
    });
  }

  /** Changes what is stored about a mirror. Does nothing if the topic is no longer this mirror. */
  changeMirror(
    { name, topicId }: Pick<TopicImage, 'name' | 'topicId'>,
    change: (known: MirrorOrigin) => Partial<MirrorOrigin>,
  ): Promise<Decision<null>> {
    // In the turn of the links, because a promotion writes the same node.
    return this.#inTurn(name, () =>
      this.changeLinks(() => {
        const topic = this.#image.topics.get(name);
        if (topic?.topicId !== topicId || topic.mirrorOf === undefined) return decided([]);
        const mirrorOf = { ...topic.mirrorOf, ...change(topic.mirrorOf) };
        if (JSON.stringify(mirrorOf) === JSON.stringify(topic.mirrorOf)) return decided([]);
        const value = encodeNode({ topicId, partitionCount: topic.partitions.length, mirrorOf });
        return decided([{ op: 'set', path: topicPath(name), value }]);
      }),
    );
  }

  /**
   * Begins new leader epochs of partitions. Call this when their logs are about to change, or when the source of a
   * mirror has changed.
   */
  beginEpochs(epochs: readonly NewEpoch[]): Promise<Decision<null>> {
    // Topic names contain no slash, so that the key is unique. If another change of a partition comes first, the tree
    // refuses the new epoch.
    return this.#mutex.run('mirrors/epochs', async () => {
      const ops = new Map<string, TreeOp>();
      for (const { topic, partition, atLeast } of epochs) {
        const known = this.#image.partition(topic, partition);
        if (known === undefined) continue;
        const next = {
          ...known,
          leaderEpoch: leaderEpoch(Math.max(known.leaderEpoch + 1, atLeast)),
          partitionEpoch: known.partitionEpoch + 1,
        };
        ops.set(`${topic}-${partition}`, partitionOp(topic, partition, next));
      }
      for (const part of splitIntoProposals([...ops.values()])) {
        const result = await this.#propose(part, 'leader epochs');
        if (!result.ok) return result;
      }
      return decided(null);
    });
  }

  /**
   * Replaces the whole configuration of a resource with the result of `change`. No other change of the resource happens
   * meanwhile.
   */
  alterConfig(
    resource: ConfigResource,
    change: (own: ConfigNode) => Decision<ConfigNode>,
    validateOnly: boolean,
  ): Promise<Decision<null>> {
    const task = async (): Promise<Decision<null>> => {
      if (resource.kind === 'topic' && !this.#image.topics.has(resource.topic))
        return unknownTopic(resource.topic);
      const known = configOf(resource, this.#image);
      const changed = change(known ?? {});
      if (!changed.ok) return changed;
      const path = configPathOf(resource);
      const op = configOp(path, known, changed.value);
      const refusal = op?.op === 'create' ? tooManyConfigs(resource, this.#image) : undefined;
      if (refusal !== undefined) return refusal;
      if (op === null || validateOnly) return decided(null);
      const folder = resource.kind === 'group' ? await this.#createGroupFolder() : decided(null);
      return folder.ok ? this.#propose([op], path) : folder;
    };
    // Topic names contain no slash, so that the other keys are unique.
    if (resource.kind === 'topic') return this.#inTurn(resource.topic, task);
    return this.#mutex.run(
      resource.kind === 'group' ? `group/${resource.groupId}` : `broker/${resource.node}`,
      task,
    );
  }

  /** Clusters of older versions do not have this node. */
  #createGroupFolder(): Promise<Decision<null>> {
    if (this.#quorum.tree.has(GROUP_CONFIGS_PATH)) return Promise.resolve(decided(null));
    return this.#mutex.run('config/groups', async () =>
      this.#quorum.tree.has(GROUP_CONFIGS_PATH)
        ? decided(null)
        : this.#propose([{ op: 'create', path: GROUP_CONFIGS_PATH }], GROUP_CONFIGS_PATH),
    );
  }

  changeLinks(decide: () => Decision<readonly TreeOp[]>): Promise<Decision<null>> {
    return this.change('links', () => {
      const decision = decide();
      return decision.ok ? decided({ ops: decision.value, value: null }) : decision;
    });
  }

  /** Makes a change that a part has decided. Changes of the same `what` follow one another. */
  change<T>(
    what: string,
    decide: () => Decision<{ readonly ops: readonly TreeOp[]; readonly value: T }>,
  ): Promise<Decision<T>> {
    // Topic names contain no slash, so that the key is unique.
    return this.#mutex.run(`all/${what}`, async () => {
      for (let tries = 1; ; tries++) {
        const decision = decide();
        if (!decision.ok) return decision;
        const { ops, value } = decision.value;
        const result = ops.length === 0 ? decided(null) : await this.#propose(ops, what);
        if (result.ok) return decided(value);
        if (!CONFLICTS.has(result.errorCode) || tries === TRIES_MAX) return result;
        // When this empty change is committed, the image also contains the change that caused the conflict.
        const caughtUp = await this.#propose([], what);
        if (!caughtUp.ok) return caughtUp;
      }
    });
  }

  /** Allocates a block of producer ids and returns its first id. */
  allocateProducerIds(blockSize: number): Promise<Decision<number>> {
    // Blocks are allocated one after the other, however many brokers ask. Topic names contain no slash, so that the key
    // is unique.
    return this.#mutex.run('ids/producers', async () => {
      const first = this.#producerIdBlocks.choose(this.#image.nextProducerId, blockSize);
      const next = encodeNode({ nextProducerId: first + blockSize });
      const result = await this.#propose(
        [{ op: 'set', path: PRODUCER_IDS_PATH, value: next }],
        'producer ids',
      );
      return result.ok ? decided(first) : result;
    });
  }

  /** Removes the pending deletion of a broker that has removed the files of a deleted topic. */
  async completeDeletion(node: NodeId, topicId: Uuid): Promise<Decision<null>> {
    return this.#propose(
      [{ op: 'delete', path: deletionPath(node, topicId) }],
      `deletion of ${topicId}`,
    );
  }

  #propose(ops: readonly TreeOp[], what: string): Promise<Decision<null>> {
    return propose(this.#quorum, ops, what);
  }

  /** Counts partitions that are not in the image yet, because many topics may be created at the same time. */
  async #proposePartitions(
    ops: readonly TreeOp[],
    count: number,
    what: string,
  ): Promise<Decision<null>> {
    this.#partitionsUnderWay += count;
    try {
      return await this.#propose(ops, what);
    } finally {
      this.#partitionsUnderWay -= count;
    }
  }

  #topicDefaults(): TopicDefaults {
    return { ...this.#options.topicDefaults(), partitionsUnderWay: this.#partitionsUnderWay };
  }

  /** Names that collide share a key. */
  #inTurn<T>(topic: string, task: () => Promise<T>): Promise<T> {
    return this.#mutex.run(collisionKey(topic).toLowerCase(), task);
  }

  #newUuid(): Uuid {
    const bytes = this.#random.bytes(16);
    let hex = '';
    for (const byte of bytes) hex += byte.toString(16).padStart(2, '0');
    return hex as Uuid;
  }
}

const unknownTopic = (topic: string): Decision<never> =>
  refuse(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic "${topic}" does not exist`);
