/**
 * Counts the nodes and bytes of the whole ZooKeeper tree, and of each subtree that has a quota. Quotas are stored as in
 * ZooKeeper. For example, the quota of /shop is the value of the node /zookeeper/quota/shop/zookeeper_limits. The
 * command `setquota` of zkCli writes this value.
 */
import { utf8Decode } from '@odradek/protocol';
import { parentOf, type ReadonlyTree, type TreeChange, type TreeNode } from '@odradek/quorum';
import { aclBytes } from './access/acls.ts';
import type { ZooKeeperSettings } from './options.ts';
import { QUOTA_PATH, toClient, toTree } from './paths.ts';

export interface Usage {
  nodes: number;
  bytes: number;
}

export interface Quota {
  readonly path: string;
  /** A write that would exceed these limits is refused. */
  readonly hard: Readonly<Usage>;
  /** A write that exceeds these limits causes a warning in the log. */
  readonly soft: Readonly<Usage>;
  readonly used: Usage;
  /** The changes that this node has proposed as the leader, and that are not committed yet. */
  readonly proposed: Usage;
}

const LIMITS_NODE = '/zookeeper_limits';
const STATS_NODE = '/zookeeper_stats';
const UNLIMITED: Readonly<Usage> = { nodes: Infinity, bytes: Infinity };
const NO_QUOTAS: readonly Quota[] = [];

/** In the limit for the whole tree, the path and the ACL of a node count, too. A quota counts only the values. */
export const storedBytes = (
  path: string,
  valueBytes: number,
  acl: TreeNode['attributes']['acl'],
): number => path.length + valueBytes + aclBytes(acl);

const sizeOf = (path: string, { value, attributes }: TreeNode): number =>
  storedBytes(path, value.length, attributes.acl);

/** The path whose quota a node below /zookeeper/quota describes. Undefined for other nodes. */
const subjectOf = (path: string, suffix: string): string | undefined =>
  path.startsWith(`${QUOTA_PATH}/`) && path.endsWith(suffix)
    ? path.slice(QUOTA_PATH.length, -suffix.length) || undefined
    : undefined;

export class Quotas {
  readonly whole: Quota;
  ephemeralCount = 0;
  readonly #tree: ReadonlyTree;
  readonly #byPath = new Map<string, Quota>();

  constructor(
    tree: ReadonlyTree,
    { nodesMax, bytesMax }: Pick<ZooKeeperSettings, 'nodesMax' | 'bytesMax'>,
  ) {
    this.#tree = tree;
    this.whole = newQuota('/', { nodes: nodesMax, bytes: bytesMax }, UNLIMITED);
    this.apply(
      Array.from(tree.descend(toTree('/')), ([path, node]) => ({
        kind: 'nodeCreated',
        path,
        node,
      })),
    );
  }

  /** The quotas of the subtrees that contain the path. */
  above(path: string): readonly Quota[] {
    if (this.#byPath.size === 0) return NO_QUOTAS;
    const found: Quota[] = [];
    for (let at = path; at.lastIndexOf('/') >= 0 && at !== '/'; at = parentOf(at)) {
      const quota = this.#byPath.get(at);
      if (quota !== undefined) found.push(quota);
    }
    return found;
  }

  /** The current value of a node zookeeper_stats, which zkCli's `listquota` prints. Undefined for other nodes. */
  statsAt(path: string): string | undefined {
    if (this.#byPath.size === 0) return undefined;
    const used = this.#byPath.get(subjectOf(path, STATS_NODE) ?? '')?.used;
    return used && `count=${used.nodes},bytes=${used.bytes}`;
  }

  apply(changes: readonly TreeChange[]): void {
    const redefined = new Set<string>();
    for (const change of changes) {
      if (change.kind === 'sessionOpened' || change.kind === 'sessionClosed') continue;
      const path = toClient(change.path);
      if (path === undefined) continue;
      if ('previous' in change) this.#count(path, change.previous, -1);
      this.#count(path, change.node, change.kind === 'nodeDeleted' ? -1 : 1);
      const subject = subjectOf(path, LIMITS_NODE);
      if (subject !== undefined) redefined.add(subject);
    }
    // The tree contains all changes of the batch already. So a new quota is counted after them.
    for (const path of redefined) this.#define(path);
  }

  #count(path: string, node: TreeNode, sign: 1 | -1): void {
    this.whole.used.nodes += sign;
    this.whole.used.bytes += sign * sizeOf(path, node);
    if (node.ephemeralOwner !== null) this.ephemeralCount += sign;
    for (const { used } of this.above(path)) {
      used.nodes += sign;
      used.bytes += sign * node.value.length;
    }
  }

  #define(path: string): void {
    const limits = this.#tree.get(toTree(QUOTA_PATH + path + LIMITS_NODE));
    if (limits === undefined) return void this.#byPath.delete(path);
    const text = utf8Decode(limits.value);
    const limit = (name: string): number =>
      Number(new RegExp(`\\b${name}=(\\d+)`).exec(text)?.[1] ?? Infinity);
    const quota = newQuota(
      path,
      { nodes: limit('countHardLimit'), bytes: limit('byteHardLimit') },
      { nodes: limit('count'), bytes: limit('bytes') },
    );
    const before = this.#byPath.get(path);
    // A quota that only gets other limits has been counted all along.
    if (before !== undefined) Object.assign(quota.used, before.used);
    else
      for (const [, { value }] of this.#tree.descend(toTree(path))) {
        quota.used.nodes += 1;
        quota.used.bytes += value.length;
      }
    this.#byPath.set(path, quota);
  }
}

const newQuota = (path: string, hard: Usage, soft: Usage): Quota => ({
  path,
  hard,
  soft,
  used: { nodes: 0, bytes: 0 },
  proposed: { nodes: 0, bytes: 0 },
});
