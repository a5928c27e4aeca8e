/** Most pages reach their actors through rooms. So they load the code for Kafka's protocol only when they use it. */
import { ConnectionLost } from '@odradek/client/client-errors';
import type { LoadClusterAccess } from './access-at-once.ts';

export const loadClusterAccess: LoadClusterAccess = async () => {
  try {
    return (await import('./cluster-access.ts')).ClusterAccess;
  } catch (cause) {
    throw new ConnectionLost('the code for actors cannot be loaded: check the network', { cause });
  }
};
