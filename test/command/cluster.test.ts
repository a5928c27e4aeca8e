/**
 * Tests the development cluster that `odradek up --brokers 3` starts on one machine. The test kills a broker and starts
 * it again, moves partitions, elects leaders, and stops the cluster.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { run } from '../support/run.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { runKcat } from '../support/kcat.ts';

const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));
const START_TIMEOUT_MS = 60_000;

interface StartOutput {
  readonly kafka: string;
  readonly brokers: readonly { readonly nodeId: number; readonly pid: number }[];
}

/** A process of `odradek up` with all processes that it starts. */
class UpProcess implements AsyncDisposable {
  readonly exited: Promise<number | null>;
  readonly #child: ChildProcess;
  stdout = '';
  stderr = '';
  #hasExited = false;

  constructor(args: readonly string[]) {
    this.#child = spawn(process.execPath, [COMMAND, 'up', ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#child.stdout!.setEncoding('utf8').on('data', (text: string) => (this.stdout += text));
    this.#child.stderr!.setEncoding('utf8').on('data', (text: string) => (this.stderr += text));
    this.exited = new Promise((resolve) => {
      this.#child.on('close', (code) => {
        this.#hasExited = true;
        resolve(code);
      });
    });
  }

  async startOutput<T>(): Promise<T> {
    await until(() => this.stdout.includes('\n') || this.#hasExited, START_TIMEOUT_MS);
    if (!this.stdout.includes('\n'))
      throw new Error(`the command exited before it was ready:\n${this.stderr}`);
    return JSON.parse(this.stdout) as T;
  }

  interrupt(): Promise<number | null> {
    this.#child.kill('SIGINT');
    return this.exited;
  }

  /** Kills only this process, as the kernel does when memory runs out. Its brokers must notice this and exit. */
  kill(): Promise<number | null> {
    this.#child.kill('SIGKILL');
    return this.exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#hasExited) return;
    this.#child.kill('SIGTERM');
    await this.exited;
  }
}

const isAlive = (pid: number): boolean => {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
};

describe('odradek up --brokers 3', () => {
  it('survives the loss and return of a broker, moves partitions, elects leaders and stops', async () => {
    await using folder = await temporaryFolder();
    const dir = join(folder.path, 'cluster');
    await using up = new UpProcess([
      ...['--brokers', '3', '--data-dir', dir, '--port', '0', '--json'],
      ...['--set', 'min.insync.replicas=2'],
    ]);
    const { kafka, brokers } = await up.startOutput<StartOutput>();
    expect(brokers.map(({ nodeId }) => nodeId)).toEqual([1, 2, 3]);
    for (const { nodeId, pid } of brokers)
      expect(
        Number.parseInt(await readFile(join(dir, `broker-${nodeId}`, 'odradek.pid'), 'utf8'), 10),
      ).toBe(pid);

    const odradek = async (...args: readonly string[]) => {
      const { code, stdout, stderr } = await run(process.execPath, [COMMAND, ...args], {
        env: { ...process.env, ODRADEK_BROKERS: kafka, XDG_CONFIG_HOME: folder.path },
      });
      return { code, out: stdout.toString(), err: stderr };
    };
    const json = async (...args: readonly string[]) => {
      const { code, out, err } = await odradek(...args, '--json');
      expect({ code, err }).toEqual({ code: 0, err: '' });
      return JSON.parse(out) as Record<string, unknown>;
    };
    const underReplicated = async (): Promise<number> =>
      ((await json('cluster'))['troubled'] as readonly unknown[]).length;
    const produce = async (text: string): Promise<void> => {
      const kcat = ['-b', kafka, '-P', '-t', 'orders', '-X', 'acks=all', '-E'];
      expect(await runKcat(kcat, { input: text })).toMatchObject({ code: 0 });
    };

    expect(await odradek('topic', 'create', 'orders', '-p', '3', '-r', '3')).toMatchObject({
      code: 0,
    });
    await produce('one\ntwo\n');
    expect((await json('cluster'))['brokers']).toMatchObject(
      [1, 2, 3].map((nodeId) => ({ nodeId, isAway: false, leads: 1, replicas: 3 })),
    );

    // One broker is killed. The command reports it, and the others continue.
    const victim = brokers[1]!;
    process.kill(victim.pid, 'SIGKILL');
    await until(() => up.stderr.includes('broker 2 was ended by SIGKILL'));
    expect(up.stderr).toContain(`odradek up --node-id 2 --data-dir ${dir}`);
    await until(async () => (await underReplicated()) > 0);
    await produce('three\n');
    expect((await odradek('cluster')).out).toMatch(/^2 .* offline/m);

    // `odradek up` has printed a command that starts the killed broker again with its data. After this, all partitions
    // have all their replicas again.
    await using back = new UpProcess(['--node-id', '2', '--data-dir', dir, '--json']);
    expect(await back.startOutput()).toMatchObject({
      nodeId: 2,
      kafka: kafka.split(',')[1],
      data: join(dir, 'broker-2'),
    });
    await until(async () => (await underReplicated()) === 0);
    expect(await odradek('cluster', 'elect')).toMatchObject({ code: 0 });
    await until(async () => {
      const shown = (await json('cluster'))['brokers'] as readonly { leads: number }[];
      return shown.every(({ leads }) => leads === 1);
    });
    expect(await odradek('cluster', 'elect')).toMatchObject({
      code: 0,
      err: 'no partition needs an election\n',
    });

    // Moves the partitions from three replicas to two, and then away from broker 2.
    const moved = await odradek('cluster', 'reassign', '-t', 'orders', '--to', '1,2');
    expect(moved).toMatchObject({ code: 0, err: '3 partitions are being moved\n' });
    const whenDone = () =>
      until(
        async () =>
          (await odradek('cluster', 'reassign', '--list')).err === 'no moves in progress\n',
      );
    await whenDone();
    expect(await odradek('cluster', 'reassign', '--remove-broker', '2')).toMatchObject({ code: 0 });
    await whenDone();
    const described = await json('topic', 'describe', 'orders');
    const replicas = (described['partitions'] as readonly { replicas: readonly number[] }[]).map(
      (partition) => partition.replicas.toSorted((a, b) => a - b),
    );
    expect(replicas).toEqual([
      [1, 3],
      [1, 3],
      [1, 3],
    ]);
    const read = await odradek('tail', 'orders', '--exit', '--from', 'earliest');
    expect(read.out.split('\n').sort()).toEqual(['', 'one', 'three', 'two']);

    expect(await back.interrupt()).toBe(0);
    expect(await up.interrupt()).toBe(0);
    for (const nodeId of [1, 2, 3])
      expect(existsSync(join(dir, `broker-${nodeId}`, 'odradek.pid'))).toBe(false);
  });

  it('restarts a killed broker with --restart, and leaves no broker behind when it is killed itself', async () => {
    await using folder = await temporaryFolder();
    const dir = join(folder.path, 'cluster');
    const up = new UpProcess([
      ...['--brokers', '3', '--restart', '--data-dir', dir, '--port', '0', '--json'],
    ]);
    const { brokers } = await up.startOutput<StartOutput>();
    const pidFile = join(dir, 'broker-3', 'odradek.pid');
    process.kill(brokers[2]!.pid, 'SIGKILL');
    await until(() => up.stderr.includes('broker 3 was ended by SIGKILL; it restarts in'));
    let pid = 0;
    await until(async () => {
      pid = Number.parseInt(await readFile(pidFile, 'utf8').catch(() => '0'), 10);
      return pid > 0 && pid !== brokers[2]!.pid;
    });
    await up.kill();
    await until(() => ![brokers[0]!.pid, brokers[1]!.pid, pid].some(isAlive));
  });
});
