/**
 * Changes the voters of the metadata quorum with the `odradek` command while clients write. The test adds two brokers
 * to the voters, and then removes one of the original voters. The former voter continues to run as a broker, but must
 * not become a voter again automatically.
 */
import { fileURLToPath } from 'node:url';
import { Admin } from '@odradek/client';
import { expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { VerifiableProducer } from '../support/verifiable-producer.ts';
import { run } from '../support/run.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin } from '../support/timing.ts';
import { until } from '../support/until.ts';

/**
 * The last voter cannot do a controlled shutdown, because this needs a majority. If it waited for the shutdown, it
 * would need twice as long as this limit.
 */
const STOP_MS_MAX = 5_000;
const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));

it('voters can be added and removed by command while clients write', async () => {
  await using folder = await temporaryFolder();
  await using brokers = await ClusterProcesses.start({ folder: folder.path });
  const cluster = brokers.connect({ retry: { timeoutMs: 60_000 } });
  const admin = new Admin(cluster);
  await admin.createTopic({ name: 'numbers', partitions: 3, replicationFactor: 3 });
  await brokers.whenInSync(admin, 'numbers');
  await using producer = new VerifiableProducer(cluster, 'numbers', 3, { pauseMs: 20 });
  const change = async (...args: readonly string[]) => {
    const { code, stdout, stderr } = await run(process.execPath, [COMMAND, 'cluster', ...args], {
      env: {
        ...process.env,
        ODRADEK_BROKERS: brokers.bootstrap.map((it) => `${it.host}:${it.port}`).join(),
        XDG_CONFIG_HOME: folder.path,
      },
    });
    return { code, out: stdout.toString(), err: stderr };
  };
  const voters = async (): Promise<readonly number[]> =>
    ((await admin.describeQuorum())?.members ?? [])
      .filter((it) => it.role !== 'observer')
      .map((it) => it.nodeId);

  expect(await change('add-controller', '9')).toMatchObject({
    code: 2,
    err: expect.stringContaining('the quorum has no node 9'),
  });
  await brokers.add(4);
  await brokers.add(5);
  await until(async () => (await admin.describeQuorum())?.members.length === 5);
  expect(await change('add-controller', '4')).toMatchObject({
    code: 0,
    err: '4 voters: 1, 2, 3, 4\n',
  });
  expect(await change('add-controller', '5', '--json')).toMatchObject({
    code: 0,
    out: `${JSON.stringify({ voters: [1, 2, 3, 4, 5] })}\n`,
  });
  expect(await change('add-controller', '5')).toMatchObject({ code: 2 });
  await producer.progress(5);

  // `controller.quorum.voters` still contains the removed voter. Nevertheless, it must not become a voter again by
  // itself.
  const removed = (await admin.describeQuorum())!.leaderId === 2 ? 3 : 2;
  expect(await change('remove-controller', String(removed))).toMatchObject({ code: 0 });
  const remaining = [1, 2, 3, 4, 5].filter((it) => it !== removed);
  expect(await voters()).toEqual(remaining);
  await producer.progress(20);
  expect(await voters()).toEqual(remaining);

  // Two of the five brokers are down. Without the new voters, the original three would have no majority.
  const gone =
    (await admin.describeQuorum())!.leaderId === 1 ? 1 : (await admin.describeQuorum())!.leaderId;
  await brokers.kill(removed);
  await brokers.kill(gone);
  await until(async () => {
    const leader = (await admin.describeQuorum().catch(() => undefined))?.leaderId;
    return leader !== undefined && leader !== gone && remaining.includes(leader);
  });
  await admin.createTopic({ name: 'later', partitions: 1, replicationFactor: 3 });
  await brokers.start(removed);
  await brokers.start(gone);
  await brokers.whenInSync(admin, 'numbers');
  await producer.stop();
  // All brokers stop. Then three of the four voters start again. `controller.quorum.voters` does not contain two of
  // them.
  await brokers.killAll();
  await Promise.all(remaining.slice(1).map((it) => brokers.start(it)));
  await until(async () => remaining.includes((await admin.describeQuorum())?.leaderId ?? 0));
  await Promise.all([brokers.start(1), brokers.start(removed)]);
  await brokers.whenInSync(admin, 'numbers');
  await producer.check(cluster);
  expect(await voters()).toEqual(remaining);
  cluster.close();
});

it('the last running voter stops without waiting for a majority', async () => {
  await using folder = await temporaryFolder();
  await using brokers = await ClusterProcesses.start({ folder: folder.path });
  await Promise.all([brokers.kill(1), brokers.kill(2)]);
  const startedMs = performance.now();
  await brokers.kill(3, 'SIGTERM');
  expect(await brokers.broker(3).exited).toMatchObject({ code: 0 });
  expectWithin('time until the last voter stops', performance.now() - startedMs, STOP_MS_MAX);
});
