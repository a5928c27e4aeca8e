import type { ImportReport } from '@odradek/zookeeper';
import type { TreeImportOptions } from './import-tree.ts';

/** Copies the tree of a running ZooKeeper to a cluster. The code for ZooKeeper's protocol is loaded only by this call. */
export const importZooKeeperTree = async (options: TreeImportOptions): Promise<ImportReport> =>
  (await import('./import-tree.ts')).importZooKeeperTree(options);
