/**
 * Tests that the coordination tree, Odradek's equivalent of ZooKeeper's tree of znodes, is linearizable: although each
 * broker has a copy, clients must see the same results as if there were only one. Several clients read and write
 * through different brokers while the test kills the quorum leader. The history of their operations then goes to a
 * linearizability checker (packages/quorum/src/testing/linearizability.ts).
 */
import { Bus } from '@odradek/client';
import { utf8Decode } from '@odradek/protocol';
import { anomalyIn, type Observation } from '@odradek/quorum/testing';
import { seeded } from '@odradek/protocol/testing';
import { describe, expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { quorumLeader } from './quorum-leader.ts';

const CLIENTS = 5;
const KEYS = ['/history/a', '/history/b', '/history/c'];
const { seeds, rounds: LEADER_KILLS, report } = campaign('coordination', 2);
/** The number of answered operations between two kills. */
const OPERATIONS = 100;

describe.each(seeds)('the coordination tree of a cluster (seed %d)', (seed) => {
  it('is linearizable for clients of all brokers while its leaders are killed', async () => {
    await using folder = await temporaryFolder();
    await using brokers = await ClusterProcesses.start({ folder: folder.path });
    const randomness = seeded(seed);
    const buses = brokersOf(brokers);
    const history: Observation[] = [];
    let values = 0;
    let answered = 0;
    let isStopping = false;
    const now = (): number => performance.now();
    const trees = await Promise.all(buses.map((bus) => bus.coordination()));
    await trees[0]!.create('/history');

    const write = async (tree: (typeof trees)[number], path: string): Promise<void> => {
      const value = `v${(values += 1)}`;
      const isThere = await tree.exists(path, { fresh: true });
      const index = history.length;
      const base = { kind: 'write', path, value, began: now() } as const;
      history.push({ ...base, ended: undefined, offset: undefined });
      const { offset } = await tree.multi([
        isThere ? { op: 'set', path, value } : { op: 'create', path, value },
      ]);
      history[index] = { ...base, ended: now(), offset };
    };
    const read = async (tree: (typeof trees)[number], path: string): Promise<void> => {
      const began = now();
      const { offset, nodes } = await tree.getAll([path], { fresh: true });
      const node = nodes.get(path);
      history.push({
        kind: 'read',
        path,
        value: node && utf8Decode(node.value),
        modifiedAt: node?.modifiedAt ?? -1,
        began,
        ended: now(),
        upTo: offset,
      });
    };
    const operating = trees.map(async (tree) => {
      while (!isStopping) {
        const path = randomness.pick(KEYS);
        // A write without a successful response stays in the history without an end. Its outcome is unknown.
        await (randomness.oneIn(2) ? write : read)(tree, path).then(
          () => (answered += 1),
          () => {},
        );
      }
    });
    const progress = async (): Promise<void> => {
      const goal = answered + OPERATIONS;
      await until(() => answered >= goal);
    };
    const cluster = brokers.connect();
    await progress();
    for (let kill = 0; kill < LEADER_KILLS; kill++) {
      const leader = await quorumLeader(cluster);
      await brokers.kill(leader);
      await progress();
      await brokers.start(leader);
      await progress();
    }
    isStopping = true;
    await Promise.all(operating);
    cluster.close();
    await Promise.all(buses.map((bus) => bus.close()));

    expect(anomalyIn(history)).toBeUndefined();
    const unknown = history.filter((it) => it.kind === 'write' && it.offset === undefined);
    report({
      leadersKilled: LEADER_KILLS,
      operations: history.length,
      unknownOutcomes: unknown.length,
    });
    // Tests the checker itself: it must report a stale read that is added to the history.
    expect(anomalyIn([...history, staleReadIn(history)])).toMatch(/after|passed over/);
  });
});

const brokersOf = (brokers: ClusterProcesses): readonly Bus[] =>
  Array.from(
    { length: CLIENTS },
    () => new Bus(brokers.connect({ retry: { timeoutMs: 60_000 }, requestTimeoutMs: 5_000 })),
  );

/** Returns a read after the end of the history, with a value that was overwritten long before. */
function staleReadIn(history: readonly Observation[]): Observation {
  const old = history.find((it) => it.kind === 'read' && it.value !== undefined);
  if (old?.kind !== 'read') throw new Error('the history has no read');
  const end = Math.max(...history.map((it) => it.ended ?? it.began));
  return { ...old, began: end + 1, ended: end + 2 };
}
