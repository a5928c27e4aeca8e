/**
 * Upgrades clusters of earlier commits broker by broker. The test builds these commits, so only a campaign runs it:
 * `npm run campaign -- --only upgrades`.
 */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { ODRADEK_VERSION } from '@odradek/protocol';
import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { AMQP_CONFIG, channelAt, collect, numbered, send, textsOf } from '../amqp/setup.ts';
import { COMMAND } from '../support/broker-process.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { until } from '../support/until.ts';
import { earlierCommand } from './earlier-command.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

/** Has no ACLs, quotas, users, queues, or groups of KIP-848. */
let early: string;
/** Version 0.1.0. Has no dead-letter topics. */
let release: string;
beforeAll(() => {
  early = earlierCommand('32c9a57');
  release = earlierCommand('6369e661');
});

const ACL = 'acl add --allow-principal User:ANONYMOUS --operation all';
const DEAD_LETTERS = 'topic create dlq.a --config errors.deadletterqueue.group.enable=true';

async function startCluster(command: string, config: Readonly<Record<string, string>> = {}) {
  const folder = await mkdtemp(join(tmpdir(), 'odradek-upgrade-'));
  const cluster = await ClusterProcesses.start({ folder, command, config });
  onTestFinished(async () => {
    await cluster[Symbol.asyncDispose]();
    await rm(folder, { recursive: true, force: true });
  });
  /** Returns what the command of this checkout prints. After a failure, the text begins with "failed". */
  const odradek = (line: string, at = 1): Promise<string> =>
    new Promise((resolve) => {
      const args = [
        ...line.split(' '),
        '--brokers',
        `127.0.0.1:${cluster.bootstrap[at - 1]!.port}`,
      ];
      const child = execFile(process.execPath, [COMMAND, ...args], (error, out, err) =>
        resolve(error === null ? out : `failed: ${out}${err}`),
      );
      child.stdin!.end('a record\n');
    });
  return {
    cluster,
    odradek,
    succeeds: (line: string, at?: number) =>
      until(async () => !(await odradek(line, at)).startsWith('failed')),
    /** Some attempts reach an earlier broker, which refuses in its own words. But none may succeed. */
    isRefused: (line: string, reason: string) =>
      until(async () => {
        const output = await odradek(line);
        expect(output).toMatch(/^failed/);
        return output.includes(reason);
      }),
    async restart(nodeId: number, next = COMMAND): Promise<void> {
      await cluster.kill(nodeId, 'SIGTERM');
      await cluster.start(nodeId, next);
    },
  };
}

it('refuses ACLs until the last broker of 32c9a57 is upgraded, and then keeps such brokers out', async () => {
  const { cluster, odradek, restart, succeeds, isRefused } = await startCluster(early);
  await succeeds('topic create words');
  await restart(1);
  await restart(2);
  await restart(3, early);
  await isRefused(`${ACL} --cluster`, 'upgrade broker 3 (Odradek 0.1.0-early');
  await isRefused('quota set producer_byte_rate=1000 --for-user alice', 'broker 3');
  await succeeds('produce words');
  const shown = await odradek('cluster');
  expect(shown).toMatch(new RegExp(`^1 .* ${ODRADEK_VERSION}$`, 'm'));
  expect(shown).toMatch(/^3 .* 0\.1\.0-early$/m);
  expect(shown).toMatch(/^odradek\.acl\.version +0-1 +- +3$/m);

  await restart(3);
  await succeeds(`${ACL} --cluster`);
  await expect(restart(3, early)).rejects.toThrow(/code 35/);
  await expect(cluster.add(4, early)).rejects.toThrow(/code 35/);
  const logs = [1, 2].map((it) => cluster.broker(it).stderr).join('');
  expect(logs).toMatch(/broker 3 runs Odradek 0.1.0-early, which lacks .*odradek.acl.version/);
  await cluster.start(3);

  // After a stop of all brokers, the others may elect the earlier one before they have read the levels.
  await cluster.kill(1);
  await succeeds(`${ACL} --topic *`, 2);
  await cluster.killAll();
  const starting = cluster.start(3, early).catch(() => {});
  await Promise.all([cluster.start(1), cluster.start(2), starting]);
  await until(async () => /^3 .* offline /m.test(await odradek('cluster')));
});

it('enforces the ACLs of 6369e661 after each step, and lets its brokers return until a newer feature is used', async () => {
  const { cluster, odradek, restart, succeeds, isRefused } = await startCluster(release);
  for (const id of cluster.nodeIds) await succeeds(`topic create on${id} --replication-factor 1`);
  await succeeds(`${ACL} --cluster`);
  await succeeds(`${ACL} --topic *`);
  await succeeds('acl add --deny-principal User:ANONYMOUS --operation write --topic *');
  const expectEnforced = async (): Promise<void> => {
    for (const id of cluster.nodeIds) await isRefused(`produce on${id}`, 'AUTHORIZATION');
  };
  for (const [id, command] of [
    [1, COMMAND],
    [2, COMMAND],
    [3, release],
  ] as const) {
    await restart(id, command);
    await expectEnforced();
    await succeeds(`${ACL} --group step-${id}`);
    await isRefused(DEAD_LETTERS, 'need the feature odradek.dead.letter.version');
  }
  await restart(3);
  expect(await odradek('cluster')).toMatch(/^odradek\.dead\.letter\.version +0-1 +1 +-$/m);
  await restart(3, release);
  await expectEnforced();
  await restart(3);
  await succeeds(DEAD_LETTERS);
  await expect(restart(3, release)).rejects.toThrow(/code 35/);
  await cluster.start(3);
  await expectEnforced();
});

it('keeps the open messages of an AMQP queue while brokers of 6369e661 serve it, too', async () => {
  const { cluster, restart } = await startCluster(release, {
    ...AMQP_CONFIG,
    'default.replication.factor': '3',
  });
  const channelOf = (nodeId: number) => channelAt(cluster.broker(nodeId).amqp);
  const earlier = await channelOf(3);
  await earlier.assertQueue('work');
  await send(earlier, 'work', numbered(10));
  await restart(1);
  const later = await channelOf(1);
  await later.prefetch(4);
  const held = await collect(later, 'work', {});
  await until(() => held.length === 4);
  const rest = await collect(earlier, 'work');
  await expect.poll(() => textsOf(rest)).toEqual(numbered(10).slice(4));
  // The earlier brokers delete finished records every 20 seconds, and know nothing of the ledger.
  await pause(25_000);
  await restart(2);
  await restart(3);
  await later.close();
  const back = await collect(await channelOf(2), 'work');
  await expect.poll(() => textsOf(back)).toEqual(numbered(4));
});
