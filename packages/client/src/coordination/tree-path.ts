/**
 * Helpers for the paths of nodes in the coordination tree, Odradek's ZooKeeper-like store. As in ZooKeeper, every path
 * starts at the root node, "/".
 */

/** The path of the root node. */
export const ROOT = '/';

/** Returns the path of the parent, and the root for the root itself. */
export function parentOf(path: string): string {
  const slash = path.lastIndexOf('/');
  return slash <= 0 ? ROOT : path.slice(0, slash);
}

/** Returns the last part of a path. */
export const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

/** Returns the path of a child of `parent`. */
export const childPath = (parent: string, name: string): string =>
  parent === ROOT ? `/${name}` : `${parent}/${name}`;
