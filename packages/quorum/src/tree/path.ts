/**
 * Functions that validate, split and join paths. A path identifies a node in the metadata tree. Paths are written as in
 * ZooKeeper, and "/" is the root. Only valid paths are stored in the tree, so other code can split a stored path
 * without validating it.
 */
import type { TreeLimits } from '../limits.ts';

export const ROOT = '/';

/**
 * No control characters and no unpaired surrogates, which UTF-8 cannot encode. ZooKeeper forbids the same characters.
 */
const SEGMENTS = /^(?:\/[^/\u0000-\u001f\u007f-\u009f\ud800-\udfff\ufff0-\uffff]+)+$/u;
/** Segments that have a special meaning in file systems and URLs. */
const DOTS = /\/\.{1,2}(?:\/|$)/;

/** Returns what is wrong with the path, or undefined if the path is valid. */
export function pathFault(path: string, limits: TreeLimits): string | undefined {
  if (path === ROOT) return undefined;
  if (path.length > limits.pathLengthMax)
    return `the path has ${path.length} characters, and ${limits.pathLengthMax} are allowed`;
  if (!path.startsWith('/')) return 'a path must begin with /';
  if (path.endsWith('/')) return 'a path must not end with /';
  if (!SEGMENTS.test(path)) return 'a path must not contain empty segments or control characters';
  if (DOTS.test(path)) return 'a path must not contain the segments . and ..';
  const depth = depthOf(path);
  if (depth > limits.pathDepthMax)
    return `the path has ${depth} segments, and ${limits.pathDepthMax} are allowed`;
  return undefined;
}

/** Returns the path of the parent. `path` must not be the root. */
export function parentOf(path: string): string {
  const slash = path.lastIndexOf('/');
  return slash === 0 ? ROOT : path.slice(0, slash);
}

export const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

export const childPath = (parent: string, name: string): string =>
  parent === ROOT ? `/${name}` : `${parent}/${name}`;

const SEQUENCE_DIGITS = 10;
export const SEQUENCE_MAX = 10 ** SEQUENCE_DIGITS - 1;

/** Returns the path of a sequential node. The number has ten digits, so that names sort like their numbers. */
export const sequentialPath = (prefix: string, sequence: number): string =>
  prefix + String(sequence).padStart(SEQUENCE_DIGITS, '0');

function depthOf(path: string): number {
  let depth = 0;
  for (let at = path.indexOf('/'); at !== -1; at = path.indexOf('/', at + 1)) depth += 1;
  return depth;
}
