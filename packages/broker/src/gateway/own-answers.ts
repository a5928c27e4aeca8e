/** The routes of the requests that are about the gateway itself, which its clients see as the only broker. */
import { ErrorCode, type DescribeConfigsRequest } from '@odradek/protocol';
import { addressesOf } from '../handlers/addresses.ts';
import type { Refusal } from '../handlers/refusals.ts';
import type { FetchServices } from '../services.ts';
import { isForwarded, type Call, type Forwarder } from './forwarder.ts';
import type { KnownCluster } from './known-cluster.ts';
import { describeResource } from '../parts/administration/index.ts';
import { refusedPart, type Fields } from '../parts/security/index.ts';
import { ResourceType } from '../config/resource-type.ts';

interface OwnParts {
  readonly cluster: KnownCluster;
  readonly forwarder: Forwarder;
  readonly services: FetchServices;
}

const REFUSED_KEYS: ReadonlySet<unknown> = new Set([
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
]);

/**
 * The gateway finds the coordinator for each request, so clients always use the gateway. If logins are forwarded, the
 * cluster still decides whether the client may ask.
 */
export const findCoordinator = async (
  { services, forwarder }: OwnParts,
  call: Call,
): Promise<Fields> => {
  const [address] = addressesOf(services, call.context.listenerName);
  const found = { ...address, errorCode: ErrorCode.NONE, errorMessage: null };
  const decided = isForwarded(call) ? await forwarder.toAny(call) : {};
  if (REFUSED_KEYS.has(decided['errorCode'])) return decided;
  const refusals = new Map(
    ((decided['coordinators'] ?? []) as readonly Fields[])
      .filter((it) => REFUSED_KEYS.has(it['errorCode']))
      .map((it) => [it['key'], it]),
  );
  const keys = (call.request['coordinatorKeys'] ?? []) as readonly string[];
  return { ...found, coordinators: keys.map((key) => refusals.get(key) ?? { ...found, key }) };
};

export const describeCluster = async (
  { services, cluster, forwarder }: OwnParts,
  call: Call,
): Promise<Fields> => ({
  ...(call.request['includeClusterAuthorizedOperations'] === true &&
    (await operationsAtCluster(forwarder, call))),
  errorCode: ErrorCode.NONE,
  endpointType: ENDPOINT_BROKERS,
  clusterId: cluster.image.clusterId,
  controllerId: services.nodeId,
  brokers: addressesOf(services, call.context.listenerName).map(({ nodeId, ...address }) => ({
    brokerId: nodeId,
    ...address,
  })),
});
const ENDPOINT_BROKERS = 1;

async function operationsAtCluster(forwarder: Forwarder, { api, context }: Call): Promise<Fields> {
  const { clusterAuthorizedOperations } = await forwarder.toAny({
    api,
    request: { includeClusterAuthorizedOperations: true },
    context: { ...context, apiVersion: 0 },
  });
  return { clusterAuthorizedOperations };
}

/** The gateway describes its own configuration. The cluster describes all other configurations. */
export const configsOfResources = async (
  { forwarder, services }: OwnParts,
  call: Call,
): Promise<Fields> => {
  const { resources, includeSynonyms, includeDocumentation } =
    call.request as unknown as DescribeConfigsRequest;
  const isOwn = ({ resourceType, resourceName }: (typeof resources)[number]): boolean =>
    resourceType === ResourceType.BROKER && resourceName === String(services.nodeId);
  const asked = resources.filter(isOwn);
  const refusal =
    asked.length > 0 && isForwarded(call) ? await refusalOfConfigs(forwarder, call) : undefined;
  const own = asked.map((it) =>
    refusal === undefined
      ? describeResource(services, it, includeSynonyms, includeDocumentation)
      : refusedPart(call.api.response as never, 'results', it, refusal),
  );
  const others = resources.filter((it) => !isOwn(it));
  if (others.length === 0) return { results: own };
  const answer = await forwarder.toAny({
    ...call,
    request: { ...call.request, resources: others },
  });
  return { ...answer, results: [...own, ...(answer['results'] as typeof own)] };
};

/** The gateway's configuration needs the same right as that of the cluster's brokers. */
async function refusalOfConfigs(forwarder: Forwarder, call: Call): Promise<Refusal | undefined> {
  const defaults = { resourceType: ResourceType.BROKER, resourceName: '', configurationKeys: null };
  const answer = await forwarder.toAny({
    ...call,
    request: { ...call.request, resources: [defaults] },
  });
  const [{ errorCode, errorMessage }] = answer['results'] as [Refusal];
  return errorCode === ErrorCode.NONE ? undefined : { errorCode, errorMessage };
}
