/** Creates the topics that exist throughout a simulation. This happens before the simulator starts to inject faults. */
import { Admin, BrokerError } from '@odradek/client';
import type { History } from '../checkers/history.ts';
import { startClient, describeError, type ClientEnvironment } from './client-host.ts';

const RETRY_MS = 1_000;

export interface TopicsToCreate {
  /** The number of partitions, by topic. */
  readonly topics: ReadonlyMap<string, number>;
  readonly replicationFactor: number;
  /**
   * The replicas of every partition. Undefined: the controller chooses them. It never chooses a broker in a browser
   * tab.
   */
  readonly replicas: readonly number[] | undefined;
}

export async function createTopics(
  environment: ClientEnvironment,
  name: string,
  history: History,
  { topics, replicationFactor, replicas }: TopicsToCreate,
): Promise<void> {
  const { cluster, process } = startClient(environment, `${name}-admin`, `${name} admin`);
  const admin = new Admin(cluster);
  const configs: Record<string, string> =
    replicationFactor > 2 ? { 'min.insync.replicas': '2' } : {};
  for (const [topic, partitions] of topics) {
    for (;;) {
      try {
        const placement =
          replicas === undefined
            ? { partitions, replicationFactor }
            : { assignments: Array.from({ length: partitions }, () => replicas) };
        await admin.createTopic({ name: topic, ...placement, configs });
        history.counts.admin += 1;
        break;
      } catch (error) {
        environment.scheduler.trace.add(
          process.name,
          `retries the creation of ${topic}: ${describeError(error)}`,
        );
        // An earlier attempt has created the topic, and its answer was lost.
        if (error instanceof BrokerError && error.errorName === 'TOPIC_ALREADY_EXISTS') break;
        await environment.scheduler.sleep(RETRY_MS, process);
      }
    }
  }
  cluster.close();
  process.end();
}
