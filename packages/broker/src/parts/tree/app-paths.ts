/**
 * Converts between the paths that applications use and the paths in the cluster's metadata tree. Applications can store
 * data in this tree as they would in ZooKeeper, but only below "/app", which they see as the root "/". The cluster's
 * own state is outside "/app", so no application can read or write it.
 */
import { APP_LIMITS } from './limits.ts';

export const APP_ROOT = '/app';

/**
 * Checks the limits for application paths. The tree itself checks the rest. Returns the reason when the path is
 * invalid.
 */
export function appPathError(path: string): string | undefined {
  // Without the slash, the path would name a sibling of the subtree, such as /application.
  if (!path.startsWith('/')) return `${path.slice(0, 40)}: a path must begin with /`;
  if (path.length > APP_LIMITS.pathLengthMax)
    return `the path has ${path.length} characters; the limit is ${APP_LIMITS.pathLengthMax}`;
  const depth = path.split('/').length - 1;
  if (depth > APP_LIMITS.pathDepthMax)
    return `the path has ${depth} segments; the limit is ${APP_LIMITS.pathDepthMax}`;
  return undefined;
}

/** Converts a valid application path to its path in the tree. */
export const toTree = (path: string): string => (path === '/' ? APP_ROOT : APP_ROOT + path);

/** Converts the path prefix of a sequential node. "/" is a valid prefix. */
export const toTreePrefix = (path: string): string => APP_ROOT + path;

/** Converts a path in the tree to the application path; undefined for the cluster's own nodes. */
export function toApp(treePath: string): string | undefined {
  if (treePath === APP_ROOT) return '/';
  return treePath.startsWith(`${APP_ROOT}/`) ? treePath.slice(APP_ROOT.length) : undefined;
}

/** Replaces the tree path at the start of a message of the tree with the application path. */
export function withAppPath(message: string): string {
  if (message.startsWith(`${APP_ROOT}/`)) return message.slice(APP_ROOT.length);
  return message.startsWith(`${APP_ROOT} `) ? `/${message.slice(APP_ROOT.length)}` : message;
}
