/**
 * Creates topics automatically: topics that a client names in a request (`auto.create.topics.enable`), and the
 * coordinators' internal topics, such as __consumer_offsets.
 */
import type { Logger } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import type { TopicRequest } from '../controller/create-topics.ts';
import { INTERNAL_TOPICS, METADATA_TOPIC, type MetadataImage } from '../metadata/image.ts';
import type { ReplicaManager } from './replica-manager.ts';
import type { Settings } from '../config/settings.ts';
import type { ControllerApi } from '../controller/controller-api.ts';

export const OFFSETS_TOPIC = '__consumer_offsets';
export const TRANSACTIONS_TOPIC = '__transaction_state';
export const SHARE_STATE_TOPIC = '__share_group_state';

/**
 * How long a client waits until the partitions of an automatically created topic are open. After that it has to retry.
 */
const CREATION_TIMEOUT_MS = 5_000;

export class InternalTopics {
  readonly #controller: Pick<ControllerApi, 'createTopic'>;
  readonly #image: MetadataImage;
  readonly #replicas: ReplicaManager;
  readonly #settings: Settings;
  readonly #logger: Logger;
  readonly #isMirrored: (topic: string) => boolean;
  /** Creations in progress, by topic name. Concurrent requests for one topic share one creation. */
  readonly #creations = new Map<string, Promise<ErrorCode>>();

  constructor(options: {
    controller: Pick<ControllerApi, 'createTopic'>;
    image: MetadataImage;
    replicas: ReplicaManager;
    settings: Settings;
    logger: Logger;
    isMirrored?: ((topic: string) => boolean) | undefined;
  }) {
    this.#controller = options.controller;
    this.#image = options.image;
    this.#replicas = options.replicas;
    this.#settings = options.settings;
    this.#logger = options.logger;
    this.#isMirrored = options.isMirrored ?? (() => false);
  }

  /** Creates a topic that a client has named and that does not exist. */
  autoCreate(name: string): Promise<ErrorCode> {
    if (name === OFFSETS_TOPIC) return this.ensureOffsetsTopic();
    if (name === TRANSACTIONS_TOPIC) return this.ensureTransactionsTopic();
    if (name === SHARE_STATE_TOPIC) return this.ensureShareStateTopic();
    if (INTERNAL_TOPICS.has(name) || name === METADATA_TOPIC) {
      return Promise.resolve(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    }
    // The mirror creates the topic when the source cluster reports it. Clients retry until then.
    if (this.#isMirrored(name)) return Promise.resolve(ErrorCode.LEADER_NOT_AVAILABLE);
    return this.#create({
      name,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [],
      configs: [],
    });
  }

  /** Creates __consumer_offsets if it does not exist, and waits until its partitions are open. */
  ensureOffsetsTopic(): Promise<ErrorCode> {
    const config = this.#settings.broker;
    return this.#ensure(OFFSETS_TOPIC, {
      numPartitions: config['offsets.topic.num.partitions'],
      replicationFactor: config['offsets.topic.replication.factor'],
      configs: [
        { name: 'cleanup.policy', value: 'compact' },
        { name: 'compression.type', value: 'producer' },
        { name: 'segment.bytes', value: String(config['offsets.topic.segment.bytes']) },
      ],
    });
  }

  /** Creates __transaction_state if it does not exist, and waits until its partitions are open. */
  ensureTransactionsTopic(): Promise<ErrorCode> {
    const config = this.#settings.broker;
    const replicationFactor = this.#limitToBrokers(
      config['transaction.state.log.replication.factor'],
    );
    const minInsyncReplicas = Math.min(config['transaction.state.log.min.isr'], replicationFactor);
    return this.#ensure(TRANSACTIONS_TOPIC, {
      numPartitions: config['transaction.state.log.num.partitions'],
      replicationFactor,
      configs: [
        { name: 'cleanup.policy', value: 'compact' },
        { name: 'compression.type', value: 'uncompressed' },
        { name: 'min.insync.replicas', value: String(minInsyncReplicas) },
        { name: 'segment.bytes', value: String(config['transaction.state.log.segment.bytes']) },
        { name: 'unclean.leader.election.enable', value: 'false' },
      ],
    });
  }

  /**
   * Creates __share_group_state if it does not exist, and waits until its partitions are open. The topic is not
   * compacted, because the state of one share partition can consist of several records with the same key. The share
   * coordinator deletes old records itself.
   */
  ensureShareStateTopic(): Promise<ErrorCode> {
    const config = this.#settings.broker;
    const replicationFactor = this.#limitToBrokers(
      config['share.coordinator.state.topic.replication.factor'],
    );
    const minInsyncReplicas = Math.min(
      config['share.coordinator.state.topic.min.isr'],
      replicationFactor,
    );
    return this.#ensure(SHARE_STATE_TOPIC, {
      numPartitions: config['share.coordinator.state.topic.num.partitions'],
      replicationFactor,
      configs: [
        { name: 'cleanup.policy', value: 'delete' },
        { name: 'compression.type', value: 'producer' },
        { name: 'min.insync.replicas', value: String(minInsyncReplicas) },
        { name: 'retention.bytes', value: '-1' },
        { name: 'retention.ms', value: '-1' },
        {
          name: 'segment.bytes',
          value: String(config['share.coordinator.state.topic.segment.bytes']),
        },
      ],
    });
  }

  /** Creates the dead-letter topic of a share group, with the broker's defaults. */
  createDeadLetterTopic(name: string): Promise<ErrorCode> {
    return this.#create({
      name,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [],
      configs: [
        { name: 'errors.deadletterqueue.group.enable', value: 'true' },
        { name: 'cleanup.policy', value: 'delete' },
      ],
    });
  }

  #ensure(
    name: string,
    request: Pick<TopicRequest, 'numPartitions' | 'replicationFactor' | 'configs'>,
  ): Promise<ErrorCode> {
    const creation = this.#creations.get(name);
    if (creation !== undefined) return creation;
    if (this.#image.topics.has(name)) return Promise.resolve(ErrorCode.NONE);
    return this.#create({
      name,
      numPartitions: request.numPartitions,
      replicationFactor: this.#limitToBrokers(request.replicationFactor),
      assignments: [],
      configs: request.configs,
    });
  }

  /**
   * Returns a replication factor that is not higher than the number of live brokers. Kafka instead refuses to create
   * the topic until there are enough brokers.
   */
  #limitToBrokers(replicationFactor: number): number {
    return Math.min(replicationFactor, Math.max(1, this.#image.liveBrokers().length));
  }

  #create(request: TopicRequest): Promise<ErrorCode> {
    const known = this.#creations.get(request.name);
    if (known !== undefined) return known;
    const creation = this.#createNow(request).finally(() => this.#creations.delete(request.name));
    this.#creations.set(request.name, creation);
    return creation;
  }

  async #createNow(request: TopicRequest): Promise<ErrorCode> {
    const decision = await this.#controller.createTopic(request, false);
    if (!decision.ok && decision.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) {
      this.#logger.warn(`topic "${request.name}" could not be created: ${decision.message}`);
      return decision.errorCode;
    }
    await this.#replicas.whenSettled(request.name, CREATION_TIMEOUT_MS);
    return ErrorCode.NONE;
  }
}
