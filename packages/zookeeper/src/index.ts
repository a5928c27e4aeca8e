export type {
  ClusterUser,
  MemberAddresses,
  ZooKeeperOptions,
  ZooKeeperSettings,
} from './options.ts';
export { ZooKeeperServer } from './server/server.ts';
export { importTree, type ImportReport } from './client/import-tree.ts';
export { ZooKeeperClient, ZooKeeperClientError } from './client/zookeeper-client.ts';
