/**
 * Applies committed metadata changes to the metadata image, which is this broker's in-memory copy of the cluster's
 * metadata. Once the broker has recovered its logs, the changes are also passed to the replica manager and the
 * parts.
 */
import type { BrokerObserver } from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import type { QuorumMember, TreeChange } from '@odradek/quorum';
import type { Settings } from '../config/settings.ts';
import type { ImageDelta, MetadataImage, NodeChange } from './image.ts';

export interface MetadataChangesOptions {
  readonly nodeId: NodeId;
  readonly image: MetadataImage;
  readonly settings: Settings;
  readonly cluster: () => { topicConfigsChanged(topics: ReadonlySet<string>): void } | undefined;
  readonly observer: BrokerObserver | undefined;
}

/** Applications may change these nodes thousands of times a second. The image does not contain them. */
const APPLICATION_NODES = '/app/';

export class MetadataChanges {
  readonly #options: MetadataChangesOptions;
  #onDelta: ((delta: ImageDelta) => void) | undefined;

  constructor(options: MetadataChangesOptions) {
    this.#options = options;
  }

  /**
   * Loads the existing tree into the image, and applies all later changes. This must happen before log recovery, which
   * reads the list of this broker's replicas from the image.
   */
  follow(quorum: Pick<QuorumMember, 'tree' | 'onChange'>): void {
    const { image, settings, nodeId, observer } = this.#options;
    const initial: NodeChange[] = [];
    for (const [path, node] of quorum.tree.descend('/')) initial.push({ path, value: node.value });
    image.apply(initial);
    settings.refresh();
    quorum.onChange((changes, offset) => {
      observer?.metadataApplied?.({ nodeId, offset });
      this.#apply(changes);
    });
  }

  /** From now on changes are passed on, too. */
  passTo(onDelta: (delta: ImageDelta) => void): void {
    this.#onDelta = onDelta;
  }

  #apply(changes: readonly TreeChange[]): void {
    const { image, settings, cluster } = this.#options;
    const nodes: NodeChange[] = [];
    for (const change of changes) {
      if ('path' in change && change.path.startsWith(APPLICATION_NODES)) continue;
      if (change.kind === 'nodeCreated' || change.kind === 'nodeChanged') {
        nodes.push({ path: change.path, value: change.node.value });
      } else if (change.kind === 'nodeDeleted') nodes.push({ path: change.path, value: null });
    }
    if (nodes.length === 0) return;
    const delta = image.apply(nodes);
    this.#observe(delta);
    if (delta.brokerConfigs.size > 0) settings.refresh();
    cluster()?.topicConfigsChanged(delta.topicConfigs);
    this.#onDelta?.(delta);
  }

  #observe({ topics, deletedTopics }: ImageDelta): void {
    const { observer, nodeId, image } = this.#options;
    if (observer === undefined) return;
    for (const { name: topic } of deletedTopics) observer.topicDeleted?.({ nodeId, topic });
    for (const topic of topics)
      image.topics.get(topic)?.partitions.forEach((it, partition) =>
        observer.isrChanged?.({
          nodeId,
          topic,
          partition,
          leader: it.leader,
          leaderEpoch: it.leaderEpoch,
          partitionEpoch: it.partitionEpoch,
          replicas: it.replicas,
          isr: it.isr,
          isrBrokerEpochs: it.isr.map((id) => image.brokers.get(id)?.brokerEpoch ?? -1),
          elr: it.elr ?? [],
          isUnclean: it.isRecovering === true,
        }),
      );
  }
}
