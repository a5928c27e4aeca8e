/**
 * Creates and updates the znodes that ZooKeeper's clients expect to find below /zookeeper. One of these znodes,
 * /zookeeper/config, lists the servers.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import {
  DEFAULT_ATTRIBUTES,
  NodePermission,
  type QuorumMember,
  type ReadonlyTree,
} from '@odradek/quorum';
import type { ZooKeeperOptions } from '../options.ts';
import { CONFIG_PATH, QUOTA_PATH, SYSTEM_PATH, toTree } from '../paths.ts';

const READ_ONLY = {
  ...DEFAULT_ATTRIBUTES,
  acl: [{ permissions: NodePermission.read, scheme: 'world', id: 'anyone' }],
};

/** A node that another call has just created is refused by the tree, which does no harm. */
export async function createSystemNodes(quorum: QuorumMember): Promise<void> {
  const missing = [SYSTEM_PATH, CONFIG_PATH, QUOTA_PATH].filter(
    (it) => !quorum.tree.has(toTree(it)),
  );
  await Promise.all(
    missing.map((path) =>
      quorum.propose([
        {
          op: 'create',
          path: toTree(path),
          ...(path === CONFIG_PATH && { attributes: READ_ONLY }),
        },
      ]),
    ),
  );
}

/** The lines "server.ID=..." of /zookeeper/config. */
export const serverLines = (tree: ReadonlyTree): readonly string[] =>
  utf8Decode(tree.get(toTree(CONFIG_PATH))?.value ?? new Uint8Array(0))
    .split('\n')
    .filter((line) => line.startsWith('server.'));

export const serverIdOf = (line: string): number =>
  Number.parseInt(line.slice('server.'.length), 10);

/**
 * Adds or replaces the line of a server, and removes the lines of nodes that have left the cluster. If two servers
 * register at once, one change is refused. That server finds its line missing, and registers again.
 */
export async function registerServer(
  line: string,
  { quorum, isMember }: Pick<ZooKeeperOptions, 'quorum' | 'isMember'>,
): Promise<void> {
  await createSystemNodes(quorum);
  const path = toTree(CONFIG_PATH);
  const node = quorum.tree.get(path);
  if (node === undefined) return;
  const others = serverLines(quorum.tree).filter(
    (it) => serverIdOf(it) !== serverIdOf(line) && isMember(serverIdOf(it)),
  );
  const lines = [...others, line].sort((a, b) => serverIdOf(a) - serverIdOf(b));
  const value = utf8Encode([...lines, `version=${quorum.appliedOffset.toString(16)}`].join('\n'));
  await quorum.propose([{ op: 'set', path, value, expectedVersion: node.version }]);
}
