/**
 * Converts between the paths that ZooKeeper clients use and the paths in Odradek's metadata tree. That tree holds both
 * the cluster's own state and the nodes of applications. ZooKeeper clients, like all other applications, see the node
 * /app as their root, so they cannot reach the cluster's state, which is outside /app.
 */
const APP_ROOT = '/app';
const APP_PREFIX = `${APP_ROOT}/`;

/** The nodes that every ZooKeeper has. Clients cannot delete them. */
export const SYSTEM_PATH = '/zookeeper';
export const CONFIG_PATH = '/zookeeper/config';
export const QUOTA_PATH = '/zookeeper/quota';

/** A path without the leading slash becomes the empty path, which is invalid in the tree. */
export function toTree(path: string): string {
  return path === '/' ? APP_ROOT : toTreePrefix(path);
}

/** For the beginning of a sequential node's path, which may end with a slash. */
export const toTreePrefix = (path: string): string => (path.startsWith('/') ? APP_ROOT + path : '');

/** Undefined for the cluster's own nodes. */
export function toClient(treePath: string): string | undefined {
  if (treePath.startsWith(APP_PREFIX)) return treePath.slice(APP_ROOT.length);
  return treePath === APP_ROOT ? '/' : undefined;
}
