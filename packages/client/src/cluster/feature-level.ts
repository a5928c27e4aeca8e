import { withRetries } from '../errors/retry.ts';
import { CLIENT_SOFTWARE, apiVersionsApi } from './api.ts';
import type { Cluster } from './cluster.ts';

/** The level that all brokers of the cluster have of a feature. 0 if it lacks the feature. */
export async function featureLevel(cluster: Cluster, feature: string): Promise<number> {
  const { finalizedFeatures } = await withRetries(cluster.host, cluster.retry, () =>
    cluster.askAny(apiVersionsApi, CLIENT_SOFTWARE),
  );
  return finalizedFeatures.find(({ name }) => name === feature)?.maxVersionLevel ?? 0;
}
