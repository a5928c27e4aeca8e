/**
 * DescribeCluster: returns the cluster id and the brokers. A broker can have one address per listener. The response
 * contains the addresses for the listener on which the request arrived.
 */
import {
  ErrorCode,
  describeClusterRequest,
  describeClusterResponse,
  type DescribeClusterRequest,
  type DescribeClusterResponse,
  type Input,
} from '@odradek/protocol';
import {
  CLUSTER_OPERATIONS,
  OPERATIONS_NOT_ASKED,
} from '../../../security/authorized-operations.ts';
import { membersBelow } from '../../../features/levels.ts';
import { FEATURES } from '../../../features/table.ts';
import { addressesOf } from '../../../handlers/addresses.ts';
import type { BrokerServices } from '../../../services.ts';
import { handler, type RequestContext } from '../../../handlers/handler.ts';

const ENDPOINT_BROKERS = 1;
const ENDPOINT_CONTROLLERS = 2;

export const describeCluster = handler({
  name: 'DescribeCluster',
  request: describeClusterRequest,
  response: describeClusterResponse,
  versions: [0, 2],
  notes:
    'A client asks for a list of either brokers or controllers. A broker can return only the list of brokers. A node with only the controller role can return only a list of controllers, which contains just that node.',
  handle(broker, request, context) {
    const address = broker.controllerAddress?.(context.listenerName);
    if (address !== undefined) return describeController(broker, request, context, address);
    if (context.apiVersion >= 1 && request.endpointType !== ENDPOINT_BROKERS) {
      return {
        errorCode:
          request.endpointType === ENDPOINT_CONTROLLERS
            ? ErrorCode.MISMATCHED_ENDPOINT_TYPE
            : ErrorCode.UNSUPPORTED_ENDPOINT_TYPE,
        errorMessage: 'this is a broker listener: request the endpoint type for brokers',
        endpointType: ENDPOINT_BROKERS,
        clusterId: broker.image.clusterId,
        brokers: [],
      };
    }
    return {
      errorCode: ErrorCode.NONE,
      endpointType: ENDPOINT_BROKERS,
      clusterId: broker.image.clusterId,
      // Clients send admin requests to this node. It forwards them to the real controller.
      controllerId: broker.nodeId,
      brokers: addressesOf(broker, context.listenerName).map(({ nodeId, ...address }) => ({
        brokerId: nodeId,
        ...address,
        isFenced: false,
      })),
      clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
        ? CLUSTER_OPERATIONS
        : OPERATIONS_NOT_ASKED,
      memberVersions: request.wantsVersions ? memberVersions(broker) : [],
      metadataStamp: request.wantsStamp ? stampOf(broker, context) : '',
      stalledReplicas: request.wantsStalls ? stalledReplicas(broker) : [],
    };
  },
});

/** On another connection, the client may have other rights. */
const stampOf = ({ image, random }: BrokerServices, { connection }: RequestContext): string =>
  `${(image.stamp ??= `${random.uint32()}-${random.uint32()}`)}-${connection}`;

function stalledReplicas({ replicas }: BrokerServices): DescribeClusterResponse['stalledReplicas'] {
  const stalled = [...replicas.all()].flatMap(({ topic, partition, replica }) => {
    const { reason } = replica.stall;
    return reason === undefined || replica.role === 'offline' ? [] : [{ topic, partition, reason }];
  });
  const offline = [...replicas.offline()].map(({ topic, partition, reason }) => ({
    topic,
    partition,
    reason: `it is offline, because its storage has failed: ${reason}`,
  }));
  return [...stalled, ...offline];
}

function memberVersions({
  features,
  image,
}: BrokerServices): DescribeClusterResponse['memberVersions'] {
  return features.members().map((member) => ({
    nodeId: member.nodeId,
    version: member.software?.version ?? null,
    lacks: FEATURES.filter((it) => membersBelow(it.name, it.level, image, [member]).length > 0).map(
      (it) => it.name,
    ),
  }));
}

/**
 * Every controller node forwards requests to the active controller (KIP-590), so each node returns its own address
 * (KIP-919).
 */
const describeController = (
  broker: BrokerServices,
  { endpointType, includeClusterAuthorizedOperations }: DescribeClusterRequest,
  context: RequestContext,
  address: { readonly host: string; readonly port: number },
): Input<typeof describeClusterResponse> => {
  const { nodeId, image } = broker;
  if (context.apiVersion < 1 || endpointType !== ENDPOINT_CONTROLLERS)
    return {
      errorCode: ErrorCode.MISMATCHED_ENDPOINT_TYPE,
      errorMessage: 'this is a controller listener: request the endpoint type for controllers',
      endpointType: ENDPOINT_CONTROLLERS,
      clusterId: image.clusterId,
      brokers: [],
    };
  return {
    errorCode: ErrorCode.NONE,
    endpointType: ENDPOINT_CONTROLLERS,
    clusterId: image.clusterId,
    controllerId: nodeId,
    brokers: [{ brokerId: nodeId, ...address, rack: null, isFenced: false }],
    clusterAuthorizedOperations: includeClusterAuthorizedOperations
      ? CLUSTER_OPERATIONS
      : OPERATIONS_NOT_ASKED,
  };
};
