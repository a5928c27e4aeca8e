/**
 * Polls the cluster's metadata, and notifies the demo's web page when the metadata changes. The page shows which
 * brokers are running. It also shows the leader and the in-sync replicas of the partition that stores the demo's board
 * of cards.
 */
import type { Cluster } from '@odradek/client';

export interface ClusterFacts {
  /** The brokers that the controller has not fenced. */
  readonly alive: readonly number[];
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  /** -1 while there is no leader. */
  readonly leaderId: number;
  readonly leaderEpoch: number;
}

const CHECK_MS = 700;
/** While a broker fails or returns, the steps follow each other quickly. */
const TROUBLE_CHECK_MS = 200;

/**
 * Calls `changed` after each change. `facts` is undefined while no broker answers. A hidden page asks only while
 * `isChanging` returns true.
 */
export function watchCluster(
  cluster: Cluster,
  topic: string,
  changed: (facts: ClusterFacts | undefined) => void,
  isChanging: () => boolean = () => false,
): void {
  let before = '';
  const update = (facts: ClusterFacts | undefined): void => {
    const now = JSON.stringify(facts ?? null);
    if (now !== before) changed(facts);
    before = now;
  };
  const check = async (): Promise<void> => {
    if (document.visibilityState === 'visible' || isChanging())
      await ask(cluster, topic).then(update, () => update(undefined));
    setTimeout(() => void check(), isChanging() ? TROUBLE_CHECK_MS : CHECK_MS);
  };
  void check();
}

async function ask(cluster: Cluster, topic: string): Promise<ClusterFacts> {
  const { brokers, topics } = await cluster.metadata({ topics: [topic] });
  const partition = topics[0]?.partitions[0];
  return {
    alive: brokers.map(({ nodeId }) => nodeId).toSorted((a, b) => a - b),
    replicas: partition?.replicaNodes ?? [],
    isr: partition?.isrNodes ?? [],
    leaderId: partition?.leaderId ?? -1,
    leaderEpoch: partition?.leaderEpoch ?? -1,
  };
}
