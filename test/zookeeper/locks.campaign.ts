/**
 * Kills brokers with kill -9 while clients contend for a lock through kazoo, a ZooKeeper library for Python. Each
 * client records when it acquires and releases the lock. The test checks, among other things, that two clients never
 * hold it at the same time.
 *
 * The test needs Python with pip. Run it with `npm run campaign -- --only zookeeper-locks`. To confirm that the test
 * expects no more than ZooKeeper guarantees, set TEST_ENSEMBLE=zookeeper, which runs it against Apache ZooKeeper.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { startApacheEnsemble } from './ensemble-apache.ts';
import { startOdradekEnsemble } from './ensemble-odradek.ts';
import { whenServing } from './ensemble.ts';
import { Contenders, SESSION_TIMEOUT_MS } from './locks-contenders.ts';
import { holdsOf, monotonicMs, violationsOf, type History } from './locks-history.ts';

const { seeds, rounds: KILLS, report } = campaign('zookeeper-locks', 4);
const startEnsemble =
  process.env['TEST_ENSEMBLE'] === 'zookeeper' ? startApacheEnsemble : startOdradekEnsemble;

/**
 * If `isKept`, one client keeps the lock through the kill, and for longer than a session lasts without a sign of life.
 * Otherwise the lock keeps changing hands, so the kill interrupts requests that create and delete its nodes.
 */
const KINDS_OF_KILL = [
  { isLeader: true, isKept: true },
  { isLeader: true, isKept: false },
  { isLeader: false, isKept: true },
  { isLeader: false, isKept: false },
] as const;
const KEEP_MS = 1.5 * SESSION_TIMEOUT_MS;
const PAUSE_MS_MAX = 500;

it.each(seeds)(
  `never gives a lock to two clients in ${KILLS} kills of servers (seed %i)`,
  async (seed) => {
    await using folder = await temporaryFolder();
    await using ensemble = await startEnsemble(folder.path);
    using clients = await Contenders.start(ensemble);
    await clients.progress();

    const random = seededRandom(seed);
    const takeFrom = <T>(items: T[]): T => items.splice(random.uint32() % items.length, 1)[0]!;
    const kills: { atMs: number; isLeader: boolean; isKept: boolean }[] = [];
    const kinds: (typeof KINDS_OF_KILL)[number][] = [];
    while (kills.length < KILLS) {
      // Every kind occurs once before one of them is repeated.
      if (kinds.length === 0) kinds.push(...KINDS_OF_KILL);
      const { isLeader, isKept } = takeFrom(kinds);
      await sleep(random.uint32() % PAUSE_MS_MAX);
      if (isKept) await clients.keep();
      const leader = await whenServing(ensemble);
      const victim = takeFrom(ensemble.members.filter((it) => (it === leader) === isLeader));
      kills.push({ atMs: monotonicMs(), isLeader, isKept });
      await victim.kill('SIGKILL');
      if (isKept) {
        await sleep(KEEP_MS);
        clients.go();
      }
      // The two remaining servers must be enough.
      await clients.progress();
      victim.start();
      await whenServing(ensemble);
      await clients.progress();
    }

    const histories = await clients.finish();
    expect(violationsOf(histories)).toEqual([]);

    // The remaining checks show that the run could have found a fault.
    const holds = holdsOf(histories);
    const isHeld = (fromMs: number, toMs: number): boolean =>
      holds.some((it) => it.fromMs <= fromMs && toMs <= it.toMs);
    // A timer may fire a little early, so less than KEEP_MS is expected.
    const kept = kills.filter((it) => it.isKept);
    expect(kept.filter(({ atMs }) => !isHeld(atMs, atMs + SESSION_TIMEOUT_MS))).toEqual([]);
    const disconnections = histories.flat().filter((it) => it.kind === 'suspended').length;
    expect(disconnections).toBeGreaterThan(0);
    expect(violationsOf(withLateRelease(histories))).toContainEqual(
      expect.stringContaining('both hold the lock'),
    );

    report({
      kills: kills.length,
      leaderKills: kills.filter((it) => it.isLeader).length,
      killsWhileHeld: kills.filter(({ atMs }) => isHeld(atMs, atMs)).length,
      acquisitions: holds.length,
      disconnections,
    });
  },
  1_500_000,
);

/** Plants an overlap: the first holder releases the lock just after the second holder has acquired it. */
const withLateRelease = (histories: readonly History[]): History[] => {
  const [first, second] = holdsOf(histories);
  return histories.map((history) =>
    history.map((it) =>
      it.kind === 'released' && it.atMs === first!.toMs ? { ...it, atMs: second!.fromMs + 1 } : it,
    ),
  );
};
