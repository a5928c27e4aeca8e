/**
 * Brokers can serve ZooKeeper's protocol. This file tests that a cluster of three brokers gives ZooKeeper's guarantees,
 * even while brokers are killed and paused.
 */
import { seededRandom } from '@odradek/ports/testing';
import { create, Mode, setData, type TestClient } from '@odradek/zookeeper/testing';
import { expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { ask, clientAt, ZOOKEEPER_CONFIG, type ClientOptions } from './setup.ts';

const { seeds, rounds: KILLS, report } = campaign('zookeeper-order', 1);
const WRITES_AT_ONCE = 20;
/** A client with this clock sends no pings, and never gives up. */
const WITHOUT_TIMERS = {
  wallTimeMs: () => 0,
  monotonicMs: () => 0,
  setTimeout: () => 0,
  clearTimeout: () => {},
};

const portOf = (brokers: ClusterProcesses, id: number): number =>
  Number(brokers.broker(id).zookeeper.split(':')[1]);

async function leaderOf(brokers: ClusterProcesses): Promise<number> {
  let leaders: readonly number[] = [];
  await until(async () => {
    const answers = await Promise.all(
      brokers.nodeIds.map((id) => ask(portOf(brokers, id), 'srvr')),
    );
    leaders = brokers.nodeIds.filter((_, at) => answers[at]!.includes('Mode: leader'));
    return leaders.length === 1;
  });
  return leaders[0]!;
}

/** Tries the brokers in turn, as ZooKeeper's clients do. An expired session fails the test. */
async function connectToAny(
  brokers: ClusterProcesses,
  ids: readonly number[],
  options: ClientOptions = {},
): Promise<TestClient> {
  let client: TestClient | undefined;
  let turn = 0;
  await until(async () => {
    client = await clientAt(portOf(brokers, ids[turn++ % ids.length]!), options).catch(
      (error: Error) => {
        if (error.message.includes('expired')) throw error;
        return undefined;
      },
    );
    return client !== undefined;
  });
  return client!;
}

/**
 * Counts up the value of an ephemeral node, without waiting for each response. After a lost connection it
 * continues its session, and finds out which of the unanswered writes have taken effect.
 */
async function writeUntil(
  brokers: ClusterProcesses,
  first: number,
  isOver: () => boolean,
  progress: number[],
): Promise<void> {
  const ids = [0, 1, 2].map((step) => 1 + ((first + step) % 3));
  const path = `/writer-${first}`;
  let client = await connectToAny(brokers, ids);
  const { session } = client.raw;
  let confirmed = -1;
  let sent = 0;
  let zxid = 0;
  for (;;) {
    try {
      const found = await client.get(path);
      if (found.code === 'noNode' && confirmed < 0)
        await client.write(create(path, '0', { mode: Mode.ephemeral }));
      // The value equals the version only if no write was skipped, repeated or overtaken.
      const version = found.stat?.version ?? 0;
      expect(Number(found.value ?? 0)).toBe(version);
      expect(version).toBeGreaterThanOrEqual(confirmed);
      expect(version).toBeLessThanOrEqual(sent);
      if (isOver()) return;
      sent = version + WRITES_AT_ONCE;
      const writes = Array.from({ length: WRITES_AT_ONCE }, async (_, index) => {
        const { stat } = await client.write(setData(path, String(version + index + 1)));
        expect(stat?.version).toBe(version + index + 1);
        expect(stat!.mzxid).toBeGreaterThan(zxid);
        [confirmed, zxid] = [stat!.version, stat!.mzxid];
        progress[first] = confirmed;
      });
      await Promise.all(writes);
    } catch (error) {
      if ((error as Error).name !== 'ZooKeeperClientError') throw error;
      client = await connectToAny(brokers, ids, { session, seenZxid: zxid });
    }
  }
}

it.each(seeds)(
  `keeps sessions and the order of writes in ${KILLS} kills, first of the leader (seed %i)`,
  async (seed) => {
    await using folder = await temporaryFolder();
    await using brokers = await ClusterProcesses.start({
      folder: folder.path,
      config: ZOOKEEPER_CONFIG,
    });
    const random = seededRandom(seed);
    const progress = [0, 0, 0];
    let isOver = false;
    const writing = Promise.all(
      [0, 1, 2].map((first) => writeUntil(brokers, first, () => isOver, progress)),
    );
    const allProceed = (): Promise<unknown> => {
      const before = [...progress];
      return Promise.race([
        writing,
        until(() => progress.every((it, at) => it > before[at]! + 5 * WRITES_AT_ONCE)),
      ]);
    };
    try {
      for (let kill = 0; kill < KILLS; kill++) {
        await allProceed();
        const victim = kill === 0 ? await leaderOf(brokers) : 1 + (random.uint32() % 3);
        await brokers.kill(victim);
        await allProceed();
        await brokers.start(victim);
      }
    } finally {
      isOver = true;
    }
    await writing;
    const reader = await connectToAny(brokers, [1]);
    const expected = brokers.nodeIds.map((id) => `participant;127.0.0.1:${portOf(brokers, id)}`);
    await until(
      async () =>
        (await reader.get('/zookeeper/config')).value!.match(/participant.*/g)?.join() ===
        expected.join(),
    );
    report({ kills: KILLS, writes: progress.reduce((sum, it) => sum + it) });
  },
);

it('answers nothing for a session that the other brokers have ended while the leader was paused', async () => {
  await using folder = await temporaryFolder();
  await using brokers = await ClusterProcesses.start({
    folder: folder.path,
    config: ZOOKEEPER_CONFIG,
  });
  const leader = await leaderOf(brokers);
  const others = brokers.nodeIds.filter((id) => id !== leader);
  const holder = await connectToAny(brokers, [leader], { timeoutMs: 5000, clock: WITHOUT_TIMERS });
  await holder.write(create('/lock', '', { mode: Mode.ephemeral }));
  process.kill(brokers.broker(leader).pid, 'SIGSTOP');
  let stale: Promise<unknown>;
  try {
    await until(async () => {
      const other = await connectToAny(brokers, others);
      const { code } = await other.exists('/lock').catch(() => ({ code: 'lost' }));
      await other.raw.close();
      return code === 'noNode';
    });
    stale = holder.get('/lock').catch((error: Error) => error.message);
  } finally {
    process.kill(brokers.broker(leader).pid, 'SIGCONT');
  }
  expect(await stale).toMatch(/the server has closed the connection/);
});
