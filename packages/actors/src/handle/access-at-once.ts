/** Outside web pages, `#cluster-access` in package.json is this file, and not access-when-used.ts. */
import { ClusterAccess } from './cluster-access.ts';

export type LoadClusterAccess = () => Promise<typeof ClusterAccess>;

export const loadClusterAccess: LoadClusterAccess = () => Promise.resolve(ClusterAccess);
