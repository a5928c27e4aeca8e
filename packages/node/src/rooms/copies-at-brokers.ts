/** Asks each broker for the copies of logs in its data folder. Apache Kafka and earlier releases do not tell. */
import { COPIES_KEY } from '@odradek/broker';
import type { Cluster } from '@odradek/client';
import { describeConfigsApi, withRetries } from '@odradek/client/internals';
import { inTime } from '@odradek/rooms/bridges';
import type { BrokersCopies } from '@odradek/rooms/server';

const TOPIC_RESOURCE = 2;
const ANSWER_MS_MAX = 10_000;

type Answer = readonly string[] | 'untold' | 'failed';

export async function copiesAtBrokers(
  cluster: Cluster,
  topics: readonly string[],
): Promise<BrokersCopies> {
  const metadata = await withRetries(cluster.host, cluster.retry, () =>
    cluster.metadata({ topics }),
  );
  const running = metadata.brokers.map(({ nodeId }) => nodeId);
  const replicas = metadata.topics.flatMap((it) =>
    it.partitions.flatMap((each) => each.replicaNodes),
  );
  const nodeIds = [...new Set([...running, ...replicas])].sort((a, b) => a - b);
  const answers = await Promise.all(
    nodeIds.map(async (nodeId) =>
      running.includes(nodeId)
        ? ask(cluster, nodeId, topics).catch((): Answer => 'failed')
        : 'failed',
    ),
  );
  const isUntold = answers.includes('untold') && answers.every((it) => typeof it === 'string');
  return {
    copies: answers.flatMap((names, at) =>
      typeof names === 'string' ? [] : names.map((it) => `${it} on broker ${nodeIds[at]}`),
    ),
    silentBrokers: isUntold ? [] : nodeIds.filter((_, at) => answers[at] === 'failed'),
  };
}

async function ask(cluster: Cluster, nodeId: number, topics: readonly string[]): Promise<Answer> {
  const asked = cluster.ask(nodeId, describeConfigsApi, {
    resources: topics.map((resourceName) => ({
      resourceType: TOPIC_RESOURCE,
      resourceName,
      configurationKeys: [COPIES_KEY],
    })),
    includeSynonyms: false,
    includeDocumentation: false,
  });
  const { results } = await inTime(cluster.host.clock, ANSWER_MS_MAX, asked);
  const lists = results
    .flatMap(({ configs }) => configs.filter(({ name }) => name === COPIES_KEY))
    .map(({ value }) => JSON.parse(value!) as string[] | null);
  if (lists.length === 0 && results.some(({ errorCode }) => errorCode === 0)) return 'untold';
  if (lists.length < topics.length || lists.includes(null)) return 'failed';
  return [...new Set(lists.flatMap((it) => it!))];
}
