/**
 * Reads the counters that `odradek top` shows for a cluster. Offsets, topic sizes and consumer group lag are requested
 * over Kafka's protocol. Request, byte and connection counts come from the HTTP endpoint /metrics, which not every
 * broker has.
 */
import { Admin } from '@odradek/client';
import type { Cluster } from '@odradek/client';
import type { World } from '../../host/world.ts';

export interface TopicCounters {
  readonly name: string;
  readonly partitions: number;
  /** The sum of the log end offsets of all partitions. */
  readonly endOffsets: number;
  /** The sum over all brokers. Undefined if the brokers do not report sizes. */
  readonly sizeBytes: number | undefined;
}

export interface GroupCounters {
  readonly name: string;
  readonly state: string;
  readonly committed: number;
  readonly lag: number;
}

export interface BrokerCounters {
  readonly nodeId: number;
  readonly address: string;
  /** Undefined if the broker has no /metrics. */
  readonly metrics: BrokerMetrics | undefined;
}

export interface BrokerMetrics {
  readonly requests: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly connections: number;
}

export interface Sample {
  readonly atMs: number;
  readonly topics: readonly TopicCounters[];
  readonly groups: readonly GroupCounters[];
  readonly brokers: readonly BrokerCounters[];
}

/** Limits the load that the samples cause. */
const TOPICS_MAX = 500;
const GROUPS_MAX = 100;
const METRICS_PORT = 9094;
const METRICS_TIMEOUT_MS = 1000;

export async function takeSample(
  world: World,
  cluster: Cluster,
  metricsUrl: string | undefined,
): Promise<Sample> {
  const admin = new Admin(cluster);
  const [topics, groups, brokers] = await Promise.all([
    sampleTopics(admin),
    sampleGroups(admin),
    sampleBrokers(world, admin, metricsUrl),
  ]);
  return { atMs: world.monotonicMs(), topics, groups, brokers };
}

async function sampleTopics(admin: Admin): Promise<readonly TopicCounters[]> {
  const topics = (await admin.listTopics())
    .filter(({ isInternal }) => !isInternal)
    .slice(0, TOPICS_MAX);
  const sizes = await sizesByTopic(admin);
  return Promise.all(
    topics.map(async ({ name, partitions }) => {
      const topic = name ?? '';
      // A topic that was deleted in the meantime counts as 0.
      const ends = await admin.listOffsets(topic, 'latest').catch(() => []);
      return {
        name: topic,
        partitions: partitions.length,
        endOffsets: ends.reduce((total, { offset }) => total + Math.max(0, offset), 0),
        sizeBytes: sizes?.get(topic) ?? (sizes === undefined ? undefined : 0),
      };
    }),
  );
}

async function sizesByTopic(admin: Admin): Promise<ReadonlyMap<string, number> | undefined> {
  try {
    const sizes = new Map<string, number>();
    for (const { partitions } of await admin.describeLogDirs())
      for (const { topic, sizeBytes } of partitions)
        sizes.set(topic, (sizes.get(topic) ?? 0) + sizeBytes);
    return sizes;
  } catch {
    return undefined;
  }
}

async function sampleGroups(admin: Admin): Promise<readonly GroupCounters[]> {
  const groups = (await admin.listGroups()).slice(0, GROUPS_MAX);
  return Promise.all(
    groups.map(async ({ groupId: name, state }) => {
      const lags = await admin.groupLag(name).catch(() => []);
      return {
        name,
        state,
        committed: lags.reduce(
          (total, { committedOffset }) => total + Math.max(0, committedOffset),
          0,
        ),
        lag: lags.reduce((total, { lag }) => total + (lag ?? 0), 0),
      };
    }),
  );
}

async function sampleBrokers(
  world: World,
  admin: Admin,
  metricsUrl: string | undefined,
): Promise<readonly BrokerCounters[]> {
  const { brokers } = await admin.describeCluster();
  return Promise.all(
    brokers.map(async ({ nodeId, host, port }) => {
      const name = host.includes(':') ? `[${host}]` : host;
      // The given URL belongs to one broker. In a larger cluster it is unknown which broker that is.
      const url =
        brokers.length === 1 && metricsUrl !== undefined
          ? metricsUrl
          : `http://${name}:${METRICS_PORT}/metrics`;
      const text = await world.fetchText(url, METRICS_TIMEOUT_MS).catch(() => undefined);
      return {
        nodeId,
        address: `${name}:${port}`,
        metrics: text === undefined ? undefined : readMetrics(text),
      };
    }),
  );
}

/** Sums the samples of each metric in Prometheus' text format. Undefined if the text has no metrics of a broker. */
export function readMetrics(text: string): BrokerMetrics | undefined {
  const sums = new Map<string, number>();
  for (const line of text.split('\n')) {
    const match = /^([a-z_]+)(?:\{.*\})? (\S+)/.exec(line);
    if (match === null) continue;
    const [, name = '', value = ''] = match;
    sums.set(name, (sums.get(name) ?? 0) + Number(value));
  }
  const requests = sums.get('kafka_requests_total');
  if (requests === undefined) return undefined;
  return {
    requests,
    bytesIn: sums.get('kafka_network_bytes_in_total') ?? 0,
    bytesOut: sums.get('kafka_network_bytes_out_total') ?? 0,
    connections: sums.get('kafka_connections') ?? 0,
  };
}
