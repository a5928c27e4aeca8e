/**
 * Odradek stores the cluster's metadata in a tree of nodes. This module converts between the paths in this tree and the
 * paths that ZooKeeper clients use. For these clients, and for all other applications that use the tree, the root is
 * the node /app. The cluster's own state is outside /app, so no path of an application can reach this state.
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
