/**
 * Functions for the paths of nodes in the coordination tree. This tree works like ZooKeeper's tree of znodes: the root
 * is "/", and all other nodes are below the root.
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
