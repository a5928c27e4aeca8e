/**
 * Handles the requests that brokers send to the controller, such as registrations and heartbeats. If this node is not
 * the active controller, it responds with NOT_CONTROLLER.
 */
import type { Logger } from '@odradek/ports';
import {
  ErrorCode,
  type AllocateProducerIdsRequest,
  type AlterPartitionRequest,
  type AlterPartitionResponse,
  type AssignReplicasToDirsRequest,
  type AssignReplicasToDirsResponse,
  type Body,
  type BrokerHeartbeatRequest,
  type BrokerRegistrationRequest,
  type Input,
  type NodeId,
  nodeId,
  type allocateProducerIdsResponse,
  type brokerHeartbeatResponse,
  type brokerRegistrationResponse,
} from '@odradek/protocol';
import type { ClusterController } from './controller/cluster-controller.ts';
import type { Controller } from '../../controller/controller.ts';
import { EARLY_0_1_0, parseSoftware } from '../../features/software.ts';
import { PRODUCER_ID_BLOCK_SIZE } from '../../limits.ts';
import type { Software } from '../../metadata/nodes.ts';
import type { COMPLETE_DELETION } from './controller-apis.ts';

export interface ControllerRequestHandlerOptions {
  readonly isActive: () => boolean;
  readonly clusterId: () => string;
  readonly cluster: ClusterController;
  readonly controller: Pick<Controller, 'completeDeletion'>;
  readonly logger: Logger;
}

/** A Kafka broker may have several log directories. A broker of Odradek has one, and its id identifies the storage. */
const storageOf = ({ logDirs, incarnationId }: BrokerRegistrationRequest) =>
  logDirs[0] ?? incarnationId;

const softwareIn = ({
  softwareVersion,
  features,
}: BrokerRegistrationRequest): Software | undefined =>
  parseSoftware({
    version: softwareVersion,
    features: Object.fromEntries(
      features.map((it) => [it.name, [it.minSupportedVersion, it.maxSupportedVersion]]),
    ),
  });

/**
 * In each method, `from` is the node id of the sender. A broker may send requests only on its own behalf, so the broker
 * id in the request must match `from`.
 */
export class ControllerRequestHandler {
  readonly #options: ControllerRequestHandlerOptions;

  constructor(options: ControllerRequestHandlerOptions) {
    this.#options = options;
  }

  get cluster(): ClusterController {
    return this.#options.cluster;
  }

  /** `assumed` is the software of a broker that does not register its own. */
  async register(
    from: NodeId,
    request: BrokerRegistrationRequest,
    assumed: Software = EARLY_0_1_0,
  ): Promise<Input<typeof brokerRegistrationResponse>> {
    const { isActive, cluster, clusterId } = this.#options;
    if (!isActive()) return { errorCode: ErrorCode.NOT_CONTROLLER };
    if (request.brokerId !== from) return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED };
    if (request.clusterId !== clusterId()) return { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID };
    const registered = await cluster.register({
      nodeId: nodeId(request.brokerId),
      directoryId: storageOf(request),
      processId: request.incarnationId,
      listeners: request.listeners.map(({ name, host, port }) => ({ name, host, port })),
      rack: request.rack,
      previousBrokerEpoch: request.previousBrokerEpoch,
      software: softwareIn(request) ?? assumed,
    });
    if (registered.ok) return { errorCode: ErrorCode.NONE, brokerEpoch: registered.value };
    const { errorCode, message } = registered;
    if (errorCode !== ErrorCode.UNSUPPORTED_VERSION) return { errorCode };
    // A broker of version 0.1.0 shows only the error code.
    this.#options.logger.warn(`a registration was refused: ${message}`);
    return { errorCode, reason: message ?? '' };
  }

  async heartbeat(
    from: NodeId,
    request: BrokerHeartbeatRequest,
  ): Promise<Input<typeof brokerHeartbeatResponse>> {
    const { isActive, cluster } = this.#options;
    const refused = (errorCode: ErrorCode) => ({ errorCode, shouldShutDown: false });
    if (!isActive()) return refused(ErrorCode.NOT_CONTROLLER);
    if (request.brokerId !== from) return refused(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
    const reply = await cluster.heartbeat({
      ...request,
      nodeId: nodeId(request.brokerId),
    });
    return reply.ok ? { errorCode: ErrorCode.NONE, ...reply.value } : refused(reply.errorCode);
  }

  async alterPartition(
    from: NodeId,
    request: AlterPartitionRequest,
  ): Promise<AlterPartitionResponse> {
    const refused = (errorCode: ErrorCode) => ({ throttleTimeMs: 0, errorCode, topics: [] });
    if (!this.#options.isActive()) return refused(ErrorCode.NOT_CONTROLLER);
    if (request.brokerId !== from) return refused(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
    const altered = await this.#options.cluster.alterPartition(request);
    return altered.ok ? altered.value : refused(altered.errorCode);
  }

  async assignReplicasToDirs(
    from: NodeId,
    request: AssignReplicasToDirsRequest,
  ): Promise<AssignReplicasToDirsResponse> {
    const refused = (errorCode: ErrorCode) => ({ throttleTimeMs: 0, errorCode, directories: [] });
    if (!this.#options.isActive()) return refused(ErrorCode.NOT_CONTROLLER);
    if (request.brokerId !== from) return refused(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
    const assigned = await this.#options.cluster.assignReplicasToDirs(request);
    return assigned.ok ? assigned.value : refused(assigned.errorCode);
  }

  async allocateProducerIds(
    from: NodeId,
    request: AllocateProducerIdsRequest,
  ): Promise<Input<typeof allocateProducerIdsResponse>> {
    const { isActive, cluster } = this.#options;
    const refused = (errorCode: ErrorCode) => ({ errorCode, producerIdStart: 0, producerIdLen: 0 });
    if (!isActive()) return refused(ErrorCode.NOT_CONTROLLER);
    if (request.brokerId !== from) return refused(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
    const block = await cluster.allocateProducerIds(
      nodeId(request.brokerId),
      request.brokerEpoch,
      PRODUCER_ID_BLOCK_SIZE,
    );
    return block.ok
      ? {
          errorCode: ErrorCode.NONE,
          producerIdStart: block.value,
          producerIdLen: PRODUCER_ID_BLOCK_SIZE,
        }
      : refused(block.errorCode);
  }

  async completeDeletion(
    from: NodeId,
    { brokerId, topicId }: Body<typeof COMPLETE_DELETION.request>,
  ): Promise<Input<typeof COMPLETE_DELETION.response>> {
    const { isActive, controller } = this.#options;
    if (!isActive()) return { errorCode: ErrorCode.NOT_CONTROLLER };
    if (brokerId !== from) return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED };
    const done = await controller.completeDeletion(nodeId(brokerId), topicId);
    return { errorCode: done.ok ? ErrorCode.NONE : done.errorCode };
  }
}
