/**
 * Tests ephemeral nodes of the coordination tree, which is like ZooKeeper's tree. An ephemeral node belongs to the
 * session of a client. The node must exist until this session ends, even if a broker fails in the meantime.
 */
import { Bus } from '@odradek/client';
import { describe, expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { quorumLeader } from './quorum-leader.ts';

const SESSION_TIMEOUT_MS = 6_000;
const LONG_SESSION_MS = 60_000;

describe('an ephemeral node of a cluster', () => {
  it('survives the loss of the quorum leader, and is deleted when its session is closed or expires', async () => {
    await using folder = await temporaryFolder();
    await using brokers = await ClusterProcesses.start({ folder: folder.path });
    const connect = async (sessionTimeoutMs = SESSION_TIMEOUT_MS) => {
      const cluster = brokers.connect({ retry: { timeoutMs: 60_000 } });
      const bus = new Bus(cluster);
      return {
        cluster,
        bus,
        tree: await bus.coordination({ sessionTimeoutMs }),
      };
    };
    const observer = await connect();
    const [closing, killed] = [await connect(LONG_SESSION_MS), await connect()];
    const deletedAt = new Map<string, number>();
    const order: string[] = [];
    const stop = new AbortController();
    const following = (async () => {
      for await (const { kind, path } of observer.tree.watch('/here', {
        scope: 'subtree',
        signal: stop.signal,
      })) {
        order.push(`${kind} ${path}`);
        if (kind === 'deleted') deletedAt.set(path, performance.now());
      }
    })();
    await observer.tree.create('/here');
    await closing.tree.create('/here/closing', { ephemeral: true });
    await killed.tree.create('/here/killed', { ephemeral: true });
    const ids = [closing, killed].map(({ tree }) => tree.getSnapshot().sessionId);

    for (let kill = 0; kill < 2; kill++) {
      const leader = await quorumLeader(observer.cluster);
      await brokers.kill(leader);
      await observer.tree.sync();
      expect(await observer.tree.children('/here')).toEqual(['closing', 'killed']);
      await brokers.start(leader);
    }
    // Without heartbeats, the sessions would expire in this time.
    await new Promise((resolve) => setTimeout(resolve, SESSION_TIMEOUT_MS + 500));
    await observer.tree.sync();
    expect(await observer.tree.children('/here')).toEqual(['closing', 'killed']);
    expect([closing, killed].map(({ tree }) => tree.getSnapshot())).toMatchObject(
      ids.map((sessionId) => ({ status: 'connected', sessionId })),
    );

    await closing.bus.close();
    // The node is deleted long before its session would expire.
    await until(() => deletedAt.has('/here/closing'), LONG_SESSION_MS / 2);
    // This simulates a killed process: the session is not closed.
    killed.cluster.close();
    const killedAt = performance.now();
    await until(() => deletedAt.has('/here/killed'));
    const survivedMs = deletedAt.get('/here/killed')! - killedAt;
    expect(survivedMs).toBeGreaterThan(SESSION_TIMEOUT_MS / 3);
    stop.abort();
    await following;
    expect(order).toEqual([
      'created /here',
      'created /here/closing',
      'created /here/killed',
      'deleted /here/closing',
      'deleted /here/killed',
    ]);
    await observer.bus.close();
  });
});
