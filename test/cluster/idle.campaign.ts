/** Tests that the brokers of an idle cluster need almost no processor time. */
import { readFileSync } from 'node:fs';
import { Admin } from '@odradek/client';
import { describe, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin } from '../support/timing.ts';
import { needsLinux } from '../support/systems.ts';

const WATCHED_MS = 8_000;
/** Each broker may use this many milliseconds of processor time per second. */
const WORKED_MS_MAX = 60;
/** The unit of the times in /proc/PID/stat is 1/100 s on every Linux that Node supports. */
const TICKS_PER_SECOND = 100;

describe('an idle cluster', () => {
  it('of three brokers with a topic uses at most a few percent of a core for each broker', async () => {
    needsLinux('/proc');
    await using folder = await temporaryFolder();
    await using brokers = await ClusterProcesses.start({ folder: folder.path });
    const cluster = brokers.connect();
    const admin = new Admin(cluster);
    await admin.createTopic({ name: 'quiet', partitions: 30, replicationFactor: 3 });
    await brokers.whenInSync(admin, 'quiet');
    cluster.close();
    const used = (): readonly number[] =>
      brokers.nodeIds.map((it) => cpuSeconds(brokers.broker(it).pid));
    // The brokers still have some work after the start. The measurement begins after this work.
    await new Promise((resolve) => setTimeout(resolve, 2_000));
    const before = used();
    const startedAt = performance.now();
    await new Promise((resolve) => setTimeout(resolve, WATCHED_MS));
    const seconds = (performance.now() - startedAt) / 1_000;
    const shares = used().map((it, i) => (it - before[i]!) / seconds);
    expectWithin(
      'processor time of an idle broker in a second',
      Math.max(...shares) * 1000,
      WORKED_MS_MAX,
    );
  });
});

/** User and system time of a process in seconds. */
const cpuSeconds = (pid: number): number => {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
};
