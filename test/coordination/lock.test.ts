/**
 * Tests that a distributed lock, stored in a cluster, is never held by two processes at once. While several processes
 * compete for the lock, the test kills the leader of the metadata quorum. It also freezes the lock holder for longer
 * than the holder's session timeout.
 */
import { describe, expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { bundleContender, Contender, type LockEvent } from './contenders.ts';
import { quorumLeader } from './quorum-leader.ts';

const CONTENDERS = 3;
const SESSION_TIMEOUT_MS = 3_000;
const { rounds, report } = campaign('coordination', 2);
const LEADER_KILLS = rounds;
const FREEZES = rounds;

const byTime = (a: LockEvent, b: LockEvent): number => (a.at < b.at ? -1 : a.at > b.at ? 1 : 0);

const disposeAll = (all: readonly Contender[]) => ({
  all,
  async [Symbol.asyncDispose]() {
    await Promise.all(all.map((it) => it[Symbol.asyncDispose]()));
  },
});

describe('a lock of a cluster', () => {
  it('is never held by two processes, even when brokers are killed and holders are frozen', async () => {
    await using folder = await temporaryFolder();
    await using brokers = await ClusterProcesses.start({ folder: folder.path });
    const program = await bundleContender(folder.path);
    const bootstrap = brokers.bootstrap.map(({ host, port }) => `${host}:${port}`).join();
    const start = (name: string): Contender =>
      new Contender(program, name, [bootstrap, '/locks/one', name, `${SESSION_TIMEOUT_MS}`]);
    await using group = disposeAll(
      Array.from({ length: CONTENDERS }, (_, index) => start(`c${index}`)),
    );
    const contenders = group.all;
    const cluster = brokers.connect({ retry: { timeoutMs: 60_000 } });
    const turns = (): number => contenders.reduce((sum, it) => sum + it.fences.length, 0);
    const progress = async (more: number): Promise<void> => {
      const before = turns();
      await until(() => turns() >= before + more);
    };
    await progress(2 * CONTENDERS);

    for (let kill = 0; kill < LEADER_KILLS; kill++) {
      const leader = await quorumLeader(cluster);
      await brokers.kill(leader);
      await progress(CONTENDERS);
      await brokers.start(leader);
    }
    let lateWrites = 0;
    // The test needs a process that writes after it has lost the lock. A process that was frozen while it released the
    // lock does not write any more. In this case, the test freezes another process.
    for (let freeze = 0; freeze < FREEZES || (lateWrites === 0 && freeze < 10); freeze++) {
      await until(() => contenders.some((it) => it.currentFence !== undefined));
      const frozen = contenders.find((it) => it.currentFence !== undefined)!;
      frozen.freeze();
      // The process may have released the lock just before it was frozen. Then the others continue at once, and the
      // frozen process reports the release later.
      const fence = frozen.currentFence ?? 0;
      const others = contenders.filter((it) => it !== frozen);
      await until(() => others.some((it) => (it.fences.at(-1) ?? 0) > fence));
      await new Promise((resolve) => setTimeout(resolve, SESSION_TIMEOUT_MS));
      const resumedAt = process.hrtime.bigint();
      frozen.resume();
      await until(
        () => frozen.events.at(-1)!.at > resumedAt || frozen.events.at(-1)!.kind === 'lost',
      );
      lateWrites += frozen.events.filter(
        (it) => it.kind === 'wrote' && it.at > resumedAt && it.fence === fence,
      ).length;
      await progress(CONTENDERS);
    }
    await Promise.all(contenders.map((it) => it.stop()));
    cluster.close();

    const events = contenders.flatMap((it) => it.events);
    const held = events.filter((it) => it.kind === 'held').sort(byTime);
    expect(held.length).toBeGreaterThan(100);
    const overlaps = held.filter((it, index) => index > 0 && it.fence < held[index - 1]!.fence);
    expect(overlaps).toEqual([]);
    // Each acquisition has a new fencing token.
    const fences = events.filter((it) => it.kind === 'acquired').map((it) => it.fence);
    expect(new Set(fences).size).toBe(fences.length);
    // A frozen process does not know that it has lost the lock, and may still write after it continues. Its fencing
    // token is then lower than that of the new holder. A resource that remembers the highest token rejects such a
    // write.
    let largest = 0;
    let refused = 0;
    for (const { fence } of events.filter((it) => it.kind === 'wrote').sort(byTime)) {
      if (fence < largest) refused += 1;
      else largest = fence;
    }
    expect(refused).toBeGreaterThanOrEqual(lateWrites);
    report({ turns: fences.length, holdersFrozen: FREEZES, lateWritesRefused: refused });
    expect(refused).toBeGreaterThan(0);
  });
});
