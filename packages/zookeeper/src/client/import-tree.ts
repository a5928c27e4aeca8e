/**
 * Copies a tree of nodes (znodes) from a running ZooKeeper server to Odradek. Nodes can change during the import, and
 * ZooKeeper offers no way to read a whole tree atomically. So after copying, this module checks the nodes in ZooKeeper
 * again and reports those that have changed.
 */
import { childPath, parentOf } from '@odradek/quorum';
import { CONFIG_PATH, QUOTA_PATH, SYSTEM_PATH } from '../paths.ts';
import { OpCode } from '../wire/codes.ts';
import type { Stat } from '../wire/records.ts';
import { readNode, statOf, writeNode, writeRoot, type NodeCopy } from './node-copies.ts';
import { ZooKeeperClientError, type ZooKeeperClient } from './zookeeper-client.ts';

export interface ImportReport {
  /** Nodes that were created, and the size of their values. */
  nodes: number;
  bytes: number;
  /** Nodes that an earlier import has copied, and that have not changed since. */
  present: number;
  /** Ephemeral nodes are not copied, because their sessions stay at the source. */
  ephemeral: number;
  /** Nodes that the target has in another state. They and the nodes below them are not copied. */
  readonly conflicts: string[];
  /** Nodes that have changed at the source during the import. */
  readonly changed: string[];
}

/** A value can have 1 MiB, so this number limits the memory. */
const NODES_AT_ONCE = 128;
const SYSTEM_PATHS: ReadonlySet<string> = new Set([SYSTEM_PATH, QUOTA_PATH]);

const stateOf = (stat: Stat): string =>
  `${stat.ctime} ${stat.version} ${stat.aversion} ${stat.cversion}`;

/** Copies `root`, everything below it, and its missing parents. Rejects with ZooKeeperClientError. */
export async function importTree(
  source: ZooKeeperClient,
  target: ZooKeeperClient,
  root: string,
): Promise<ImportReport> {
  const report: ImportReport = {
    nodes: 0,
    bytes: 0,
    present: 0,
    ephemeral: 0,
    conflicts: [],
    changed: [],
  };
  const copied: (readonly [path: string, state: string])[] = [];
  const sync = () => source.request(OpCode.sync, (writer) => writer.string('/'));
  await sync();
  const top = await readNode(source, root);
  if (top === undefined) throw new ZooKeeperClientError(`${root} does not exist at the source`);
  for (const parent of parentsOf(root)) {
    const node = await readNode(source, parent);
    if (node !== undefined && (await writeNode(target, node))) report.nodes += 1;
  }
  const ahead: string[] = [];
  const copy = async (path: string): Promise<void> => {
    const node = path === CONFIG_PATH ? undefined : await readNode(source, path);
    if (node === undefined || !(await copyNode(target, node, report))) return;
    if (!path.startsWith(`${SYSTEM_PATH}/`)) copied.push([path, stateOf(node.stat)]);
    for (const name of node.children)
      if (childPath(path, name) !== SYSTEM_PATH) ahead.push(childPath(path, name));
  };
  // Quotas are copied last, so that they do not refuse the nodes that exceed them already.
  for (const first of root === '/' ? [root, SYSTEM_PATH] : [root]) {
    ahead.push(first);
    while (ahead.length > 0) await Promise.all(ahead.splice(-NODES_AT_ONCE).map(copy));
  }
  // The root's ACL could have refused the creation of its children.
  if (root === '/') await writeRoot(target, top);
  await sync();
  const compare = async ([path, state]: (typeof copied)[number]): Promise<void> => {
    const stat = await statOf(source, 'source', path);
    if (stat === undefined || stateOf(stat) !== state) report.changed.push(path);
  };
  while (copied.length > 0) await Promise.all(copied.splice(-NODES_AT_ONCE).map(compare));
  return report;
}

/** Returns whether the children of the node are to be copied. */
async function copyNode(
  target: ZooKeeperClient,
  node: NodeCopy,
  report: ImportReport,
): Promise<boolean> {
  const { path, stat } = node;
  if (path === '/' || SYSTEM_PATHS.has(path)) return true;
  if (stat.ephemeralOwner !== 0) {
    report.ephemeral += 1;
    return false;
  }
  if (await writeNode(target, node)) {
    report.nodes += 1;
    report.bytes += stat.dataLength;
    return true;
  }
  const found = await statOf(target, 'target', path);
  // Each imported child has increased the counter of child changes at the target.
  const isSame =
    found !== undefined &&
    stateOf({ ...found, cversion: found.cversion - found.numChildren }) === stateOf(stat);
  if (isSame) report.present += 1;
  else report.conflicts.push(path);
  return isSame;
}

/** Outermost first, without the root. */
const parentsOf = (path: string): readonly string[] =>
  parentOf(path) === '/' ? [] : [...parentsOf(parentOf(path)), parentOf(path)];
