/**
 * Copies a tree of znodes from a ZooKeeper server to an Odradek broker. The import connects to both as a ZooKeeper
 * client, so the broker must have `zookeeper.port` set.
 */
import type { Endpoint } from '@odradek/ports';
import { dialTcp } from '@odradek/transport/tcp';
import {
  importTree,
  ZooKeeperClient,
  ZooKeeperClientError,
  type ImportReport,
} from '@odradek/zookeeper';
import { createNodeClock } from '../host.ts';

export interface TreeImportOptions {
  readonly from: readonly Endpoint[];
  readonly to: readonly Endpoint[];
  /** The node that is copied with everything below it. */
  readonly path: string;
  /** Logins of the form "user:password". Both sides get all of them. */
  readonly digests: readonly string[];
}

const SESSION_TIMEOUT_MS = 30_000;
const DIAL_TIMEOUT_MS = 10_000;

export async function importZooKeeperTree({
  from,
  to,
  path,
  digests,
}: TreeImportOptions): Promise<ImportReport> {
  const clients: ZooKeeperClient[] = [];
  try {
    clients.push(await connectToAny(from, 'Check that ZooKeeper runs there'));
    clients.push(await connectToAny(to, 'Start the brokers with zookeeper.port'));
    for (const client of clients) for (const digest of digests) await client.logIn(digest);
    return await importTree(clients[0]!, clients[1]!, path);
  } finally {
    await Promise.all(clients.map((it) => it.close()));
  }
}

async function connectToAny(
  servers: readonly Endpoint[],
  advice: string,
): Promise<ZooKeeperClient> {
  const reasons: string[] = [];
  for (const server of servers) {
    try {
      const connection = await dialTcp(server, AbortSignal.timeout(DIAL_TIMEOUT_MS));
      return await ZooKeeperClient.connect(connection, {
        clock: createNodeClock(),
        timeoutMs: SESSION_TIMEOUT_MS,
      });
    } catch (error) {
      reasons.push((error as Error).message);
    }
  }
  throw new ZooKeeperClientError(
    `no server has opened a session (${reasons.join('; ')}). ${advice}`,
  );
}
