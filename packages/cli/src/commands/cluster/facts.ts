/**
 * Collects cluster data that the client's `Admin` class does not provide, such as feature versions. Values that a
 * broker does not report are `undefined`.
 */
import { UnsupportedApi } from '@odradek/client';
import type { Cluster, ClusterInfo, QuorumInfo, TopicMetadata } from '@odradek/client';
import {
  apiVersionsRequest,
  apiVersionsResponse,
  describeClusterRequest,
  describeClusterResponse,
  type ApiVersionsResponse,
  type DescribeClusterResponse,
} from '@odradek/protocol';

export interface Feature {
  readonly name: string;
  readonly supported: readonly [min: number, max: number];
  /** Undefined if the cluster has not finalized a version. */
  readonly finalized: number | undefined;
}

/**
 * A broker with its role and its replicas. `address` is undefined if the cluster metadata does not list the broker.
 */
export interface BrokerFacts {
  readonly nodeId: number;
  readonly address: string | undefined;
  readonly rack: string | null;
  /** The version of Odradek. */
  readonly version: string | undefined;
  readonly isController: boolean;
  /** A running voter of the metadata quorum that is not a broker (process.roles=controller). */
  readonly isVoterOnly: boolean;
  /** True if the quorum or a partition lists the broker, but the broker is fenced or stopped. */
  readonly isAway: boolean;
  readonly leads: number;
  readonly replicas: number;
  /** The number of the broker's replicas that are not in sync. */
  readonly outOfSync: number;
}

/** A voter that is silent for longer is not running. Running voters fetch from the leader twice a second. */
const VOTER_SILENCE_MS_MAX = 5_000;

export interface TroubledPartition {
  readonly topic: string;
  readonly partition: number;
  readonly leader: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
}

const SOFTWARE = { clientSoftwareName: 'odradek', clientSoftwareVersion: 'cli' };
const BROKERS_ASKED_MAX = 10;
const apiVersionsApi = {
  request: apiVersionsRequest,
  response: apiVersionsResponse,
  maxVersion: 4,
};
const describeClusterApi = {
  request: describeClusterRequest,
  response: describeClusterResponse,
  maxVersion: 2,
};

/** A broker that hangs stays in the cluster's list for 9 s, and a request to it would wait far longer. */
export const ANSWER_MS_MAX = 3_000;

/** Undefined if the broker hangs. */
function answerInTime(
  client: Cluster,
  nodeId: number,
  wanted: { readonly wantsVersions: true } | { readonly wantsStalls: true },
): Promise<DescribeClusterResponse | undefined> {
  const asked = { includeClusterAuthorizedOperations: false, includeFencedBrokers: false };
  return Promise.race([
    client.ask(nodeId, describeClusterApi, { ...asked, ...wanted }),
    new Promise<undefined>((resolve) =>
      setTimeout(() => resolve(undefined), ANSWER_MS_MAX).unref(),
    ),
  ]);
}

export interface Versions {
  /** Empty for Apache Kafka, for version 0.1.0, and for a user who may not describe the cluster. */
  readonly members: DescribeClusterResponse['memberVersions'];
  readonly features: readonly Feature[];
}

/** During an upgrade only some brokers know the versions. The controller knows the most, so it is asked first. */
export async function readVersions(
  client: Cluster,
  info: ClusterInfo,
  controllerId: number | undefined,
): Promise<Versions> {
  const ids = info.brokers.map((it) => it.nodeId);
  ids.sort((a, b) => Number(b === controllerId) - Number(a === controllerId));
  for (const id of ids.slice(0, BROKERS_ASKED_MAX)) {
    // A broker that has just stopped is shown without a version, or with the one that another broker reports.
    const answer = await answerInTime(client, id, { wantsVersions: true }).catch(() => undefined);
    if (answer === undefined || answer.memberVersions.length === 0) continue;
    const features = featuresIn(await client.ask(id, apiVersionsApi, SOFTWARE));
    return { members: answer.memberVersions, features };
  }
  return { members: [], features: featuresIn(await client.askAny(apiVersionsApi, SOFTWARE)) };
}

/** A replica that has made no progress for some time, with the reason that its broker gives. */
export interface StalledReplica {
  readonly nodeId: number;
  readonly topic: string;
  readonly partition: number;
  readonly reason: string;
}

export interface Stalls {
  /** Apache Kafka and earlier versions report none. */
  readonly stalled: readonly StalledReplica[];
  /** The ids of the brokers that the cluster still lists, but that have not answered. */
  readonly silent: readonly number[];
}

export async function readStalls(client: Cluster, info: ClusterInfo): Promise<Stalls> {
  const answers = await Promise.all(
    info.brokers.map(async ({ nodeId }) => {
      const stalled = await answerInTime(client, nodeId, { wantsStalls: true }).then(
        (answer) => answer?.stalledReplicas,
        // A cluster without this request has answered, too.
        (error: unknown) => (error instanceof UnsupportedApi ? [] : undefined),
      );
      return { nodeId, stalled };
    }),
  );
  return {
    stalled: answers.flatMap(({ nodeId, stalled = [] }) =>
      stalled.map((it) => ({ nodeId, ...it })),
    ),
    silent: answers.flatMap(({ nodeId, stalled }) => (stalled ? [] : nodeId)),
  };
}

function featuresIn({
  supportedFeatures,
  finalizedFeatures,
}: ApiVersionsResponse): readonly Feature[] {
  const finalized = new Map(
    finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]),
  );
  return supportedFeatures
    .map(({ name, minVersion, maxVersion }) => ({
      name,
      supported: [minVersion, maxVersion] as const,
      finalized: finalized.get(name),
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function brokerFacts(
  info: ClusterInfo,
  topics: readonly TopicMetadata[],
  quorum: QuorumInfo | undefined,
  members: Versions['members'] = [],
): readonly BrokerFacts[] {
  // In KRaft mode, Metadata names any broker as the controller, because every broker forwards requests to it. Only
  // DescribeQuorum reports the real controller.
  const controllerId = quorum?.leaderId ?? info.controllerId;
  const partitions = topics.flatMap((topic) => topic.partitions);
  const known = new Set([
    ...info.brokers.map(({ nodeId }) => nodeId),
    ...(quorum?.members.map(({ nodeId }) => nodeId) ?? []),
    ...members.map(({ nodeId }) => nodeId),
    ...partitions.flatMap(({ replicaNodes }) => replicaNodes),
  ]);
  return [...known]
    .sort((a, b) => a - b)
    .map((nodeId) => {
      const broker = info.brokers.find((it) => it.nodeId === nodeId);
      const held = partitions.filter(({ replicaNodes }) => replicaNodes.includes(nodeId));
      const isVoterOnly =
        broker === undefined &&
        held.length === 0 &&
        quorum?.members.some(
          (it) =>
            it.nodeId === nodeId &&
            it.role !== 'observer' &&
            (it.silentMs ?? Infinity) < VOTER_SILENCE_MS_MAX,
        ) === true;
      return {
        nodeId,
        address: broker && formatAddress(broker),
        rack: broker?.rack ?? null,
        version: members.find((it) => it.nodeId === nodeId)?.version ?? undefined,
        isController: nodeId === controllerId,
        isVoterOnly,
        isAway: broker === undefined && !isVoterOnly,
        leads: partitions.filter(({ leaderId }) => leaderId === nodeId).length,
        replicas: held.length,
        outOfSync: held.filter(({ isrNodes }) => !isrNodes.includes(nodeId)).length,
      };
    });
}

const formatAddress = ({ host, port }: { readonly host: string; readonly port: number }): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

export const troubledPartitions = (
  topics: readonly TopicMetadata[],
): readonly TroubledPartition[] =>
  topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(
        ({ leaderId, replicaNodes, isrNodes }) =>
          leaderId < 0 || isrNodes.length < replicaNodes.length,
      )
      .map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
        topic: name ?? '',
        partition: partitionIndex,
        leader: leaderId,
        replicas: replicaNodes,
        isr: isrNodes,
      })),
  );

const NAMES_SHOWN_MAX = 5;

export interface SingleReplicas {
  readonly topics: readonly string[];
  readonly problem: string;
  readonly command: string;
}

/** The topics that one lost disk would cost, although there are several brokers. Undefined if there are none. */
export function singleReplicas(
  topics: readonly TopicMetadata[],
  brokerCount: number,
): SingleReplicas | undefined {
  const names = topics.flatMap(({ name, partitions }) =>
    partitions.some(({ replicaNodes }) => replicaNodes.length === 1) ? (name ?? '') : [],
  );
  if (brokerCount < 2 || names.length === 0) return undefined;
  const more = names.length - NAMES_SHOWN_MAX;
  const shown = names.slice(0, NAMES_SHOWN_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '');
  return {
    topics: names,
    problem: `only one replica, so one lost disk loses the records: ${shown}`,
    command: `odradek cluster reassign --replicas ${Math.min(3, brokerCount)}`,
  };
}
