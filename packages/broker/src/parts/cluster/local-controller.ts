/**
 * The controller that runs on this node. It is active only while the node leads the metadata quorum. At other times it
 * answers requests with NOT_CONTROLLER.
 */
import type { Clock, Logger, Random } from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import type { QuorumMember } from '@odradek/quorum';
import type { ClusterController } from './controller/cluster-controller.ts';
import type { Controller } from '../../controller/controller.ts';
import type { Features } from '../../features/features.ts';
import { featureOps, firstStates } from '../../features/levels.ts';
import { newClusterId } from '../../lifecycle/identity-file.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { periodically, type PeriodicTask } from '../../scheduling/periodically.ts';
import type { Settings } from '../../config/settings.ts';
import { ActiveController } from './active-controller.ts';
import { ControllerRequestHandler } from './controller-request-handler.ts';
import { createClusterController } from './create-cluster-controller.ts';
import { askLogInfo, type AskReplica } from './replica-log-info.ts';
import { singleReplicasWarning } from './single-replicas.ts';

export interface LocalControllerOptions {
  readonly nodeId: NodeId;
  readonly quorum: QuorumMember;
  readonly controller: Controller;
  readonly image: MetadataImage;
  readonly settings: Settings;
  readonly features: Features;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Sends a request to any broker, which may be this one. */
  readonly ask: AskReplica;
  /** Brokers without a connection to this one. */
  readonly unreachable: () => readonly NodeId[];
}

export class LocalController {
  /** Answers the brokers' requests to the controller. */
  readonly requests: ControllerRequestHandler;
  readonly #options: LocalControllerOptions;
  readonly #active: ActiveController | undefined;
  readonly #balancing: PeriodicTask;

  constructor(options: LocalControllerOptions) {
    this.#options = options;
    const { nodeId, quorum, controller, image, settings, clock, logger, random, features } =
      options;
    const cluster = createClusterController(
      quorum,
      image,
      settings,
      options,
      () => features.members(),
      (node, partitions) => askLogInfo(options.ask, nodeId, node, partitions),
    );
    this.requests = new ControllerRequestHandler({
      isActive: () => this.isActive,
      clusterId: () => image.clusterId,
      cluster,
      controller,
      logger,
    });
    const warnOfSingleReplicas = singleReplicasWarning(options);
    this.#active = new ActiveController({
      quorum,
      image,
      controller: cluster,
      clock,
      logger,
      formatCluster: () =>
        controller.formatCluster(
          newClusterId(random),
          featureOps(image, firstStates(features.software)),
        ),
      unreachable: options.unreachable,
      onActive: warnOfSingleReplicas,
    });
    this.#balancing = periodically(
      'the balancing of leaders',
      () => settings.broker['leader.imbalance.check.interval.seconds'] * 1000,
      clock,
      logger,
      () => {
        if (this.isActive) warnOfSingleReplicas();
        return this.#balanceLeaders();
      },
    );
  }

  get isActive(): boolean {
    // `#active` is undefined while the constructor runs.
    return this.#active?.isActive === true;
  }

  /** Undefined while another node is the controller. */
  get cluster(): ClusterController | undefined {
    return this.isActive ? this.requests.cluster : undefined;
  }

  /** Call this when the last connection to a broker breaks. */
  linkLost(nodeId: NodeId): void {
    this.#active?.linkLost(nodeId);
  }

  /** Runs the elections that a change of topic configurations allows or requires. */
  topicConfigsChanged(topics: ReadonlySet<string>): void {
    const { cluster } = this;
    if (cluster === undefined || topics.size === 0) return;
    const { settings, image, logger } = this.#options;
    const failed = (error: unknown): void =>
      logger.error('the elections after a change of a topic’s configuration failed', { error });
    let mayElectUncleanly = false;
    for (const topic of topics) {
      if (!image.topics.has(topic)) continue;
      cluster.minInsyncReplicasChanged(topic).catch(failed);
      mayElectUncleanly ||= settings.topic(topic)['unclean.leader.election.enable'];
    }
    if (mayElectUncleanly) cluster.electUncleanly().catch(failed);
  }

  stopBalancing(): void {
    void this.#balancing.stop();
  }

  stop(): void {
    this.#active?.stop();
  }

  async #balanceLeaders(): Promise<void> {
    const { settings, logger } = this.#options;
    const { cluster } = this;
    if (cluster === undefined || !settings.broker['auto.leader.rebalance.enable']) return;
    const percentage = settings.broker['leader.imbalance.per.broker.percentage'];
    const result = await cluster.balanceLeaders(percentage);
    if (!result.ok) throw new Error(result.message ?? `code ${result.errorCode}`);
    if (result.value > 0) {
      logger.info('leaderships returned to the preferred replicas', { partitions: result.value });
    }
  }
}
