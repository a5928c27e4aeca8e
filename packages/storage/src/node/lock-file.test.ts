/**
 * Tests that only one process can use a data folder, and that another process can take the lock when the owner has
 * ended.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import * as nodeFs from 'node:fs';
import {
  existsSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { once } from 'node:events';
import type { Random, Volume } from '@odradek/ports';
import { seededRandom } from '@odradek/ports/testing';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { openNodeVolume } from './index.ts';
import { createIo, type NodeFs } from './io.ts';
import { LEASE_MS } from './lease.ts';
import { acquireLock, type FolderLock } from './lock-file.ts';
import { refusingFs } from './refusing-fs.testing.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'odradek-lock-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));
const lockPath = (): string => join(directory, 'odradek.pid');
/** Does what another process does when it takes the folder over. */
const replaceLock = (): void => {
  writeFileSync(`${lockPath()}~`, '12345\n');
  renameSync(`${lockPath()}~`, lockPath());
};
const hours = (ago: number): Date => new Date(Date.now() - ago * 3_600_000);

/** Returns the id of a process that has ended. */
async function endedPid(): Promise<number> {
  const child = spawn(process.execPath, ['-e', '']);
  await once(child, 'exit');
  return child.pid as number;
}

describe('the lock of a folder', () => {
  let volumes: Volume[];
  let children: ChildProcess[];
  beforeEach(() => {
    volumes = [];
    children = [];
  });
  afterEach(async () => {
    for (const volume of volumes) await volume.close();
    for (const child of children) child.kill('SIGKILL');
  });
  const open = async (): Promise<Volume> => {
    const volume = await openNodeVolume({ directory });
    volumes.push(volume);
    return volume;
  };
  const sleeper = async (): Promise<number> => {
    const child = spawn(process.execPath, ['-e', 'console.log(1); setInterval(() => {}, 1e6)']);
    children.push(child);
    await once(child.stdout as NonNullable<typeof child.stdout>, 'data');
    return child.pid as number;
  };

  it('contains only the process id', async () => {
    await open();
    expect(readFileSync(lockPath(), 'utf8')).toBe(`${process.pid}\n`);
    expect(readdirSync(directory).toSorted()).toEqual(['odradek.pid', '~owner']);
  });

  it('is removed when the owner closes the volume', async () => {
    await (await open()).close();
    expect(readdirSync(directory)).toEqual([]);
  });

  it('prevents the same process from opening the folder twice, also through another path', async () => {
    await open();
    await expect(open()).rejects.toMatchObject({
      name: 'VolumeError',
      kind: 'locked',
      message: expect.stringContaining(`this process (${process.pid})`),
    });
    await expect(
      openNodeVolume({ directory: `${directory}/../${directory.split('/').at(-1)}/.` }),
    ).rejects.toMatchObject({ kind: 'locked' });
    expect(readdirSync(directory).toSorted()).toEqual(['odradek.pid', '~owner']);
  });

  it('is respected while its process runs, and the error names the process and the folder', async () => {
    const pid = await sleeper();
    writeFileSync(lockPath(), `${pid}\n`);
    await expect(open()).rejects.toMatchObject({
      kind: 'locked',
      message: expect.stringMatching(new RegExp(`${directory}.* process ${pid}:`)),
    });
    expect(readFileSync(lockPath(), 'utf8')).toBe(`${pid}\n`);
  });

  it('is taken over from a process that has ended', async () => {
    writeFileSync(lockPath(), `${await endedPid()}\n`);
    const volume = await open();
    expect(readFileSync(lockPath(), 'utf8')).toBe(`${process.pid}\n`);
    expect(readdirSync(directory).toSorted()).toEqual(['odradek.pid', '~owner']);
    await volume.close();
    expect(readdirSync(directory)).toEqual([]);
  });

  it('is taken over if this process has the id of the previous owner, as after a restart of a container', async () => {
    writeFileSync(lockPath(), `${process.pid}\n`);
    utimesSync(lockPath(), hours(1), hours(1));
    await open();
    expect(readFileSync(lockPath(), 'utf8')).toBe(`${process.pid}\n`);
  });

  it('is not taken from a running owner if the clock was set forward', async () => {
    await open();
    utimesSync(lockPath(), hours(1), hours(1));
    await expect(open()).rejects.toMatchObject({ kind: 'locked' });
  });

  it('is taken over if another process has the id of the previous owner', async (context) => {
    context.skip(process.platform !== 'linux', 'needs Linux: /proc');
    writeFileSync(lockPath(), `${await sleeper()}\n`);
    utimesSync(lockPath(), hours(1), hours(1));
    await open();
    expect(readFileSync(lockPath(), 'utf8')).toBe(`${process.pid}\n`);
  });

  it.each(['', 'what is this', '0', '-1', '99999999999999', '\0\0\0\0'])(
    'has no owner if it contains %j',
    async (content) => {
      writeFileSync(lockPath(), content);
      utimesSync(lockPath(), hours(1), hours(1));
      await open();
      expect(readFileSync(lockPath(), 'utf8')).toBe(`${process.pid}\n`);
    },
  );

  describe('of an owner in another container', () => {
    /** The lock contains the id of this process, but the note gives the id another scope. */
    const writeForeignLock = (): void => {
      writeFileSync(lockPath(), `${process.pid}\n`);
      const lock = String(statSync(lockPath(), { bigint: true }).ino);
      const note = { lock, host: 'far-away', boot: 'another', namespace: 'another' };
      writeFileSync(join(directory, '~owner'), JSON.stringify(note));
    };

    it('is respected while it is renewed, and the error names its host', async () => {
      writeForeignLock();
      const renewing = setInterval(() => utimesSync(lockPath(), new Date(), new Date()), 200);
      await expect(open()).rejects.toMatchObject({
        kind: 'locked',
        message: expect.stringContaining('another container or machine (far-away)'),
      });
      clearInterval(renewing);
    });

    it('is taken over when it was not renewed for some time', async () => {
      writeForeignLock();
      await open();
      expect(statSync(lockPath()).mtimeMs).toBeGreaterThan(Date.now() - 4_000);
    });
  });

  describe('as time passes', () => {
    const LOST = 'belongs to another process now';
    const RENEWAL_MS = 1_000;
    beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] }));
    afterEach(() => void (vi.useRealTimers(), vi.restoreAllMocks()));
    /** The time passes without a renewal, as in a process that is suspended. */
    const pause = (): void =>
      void vi.spyOn(performance, 'now').mockReturnValue(performance.now() + LEASE_MS);
    const openFile = async (fs: NodeFs = nodeFs) => {
      const volume = await openNodeVolume({ directory, fs });
      volumes.push(volume);
      const file = await volume.open('log');
      return { volume, write: () => file.append([Uint8Array.of(1)]) };
    };

    it('prevents its previous owner from writing after another process has taken it over', async () => {
      const { volume, write } = await openFile();
      await write();
      replaceLock();
      vi.advanceTimersByTime(RENEWAL_MS);
      await expect.poll(() => write().catch(String)).toContain(LOST);
      await expect(volume.replace('vote', Uint8Array.of(1))).rejects.toThrow(LOST);
    });

    it('is checked before each write while it cannot be renewed', async () => {
      const disk = refusingFs();
      const { write } = await openFile(disk.fs);
      disk.refuseNext('futimes', 'EIO', 0, Number.POSITIVE_INFINITY);
      pause();
      await write();
      await write();
      replaceLock();
      await expect(write()).rejects.toThrow(LOST);
    });

    it('is checked again if the process was paused in the middle of a renewal', async () => {
      let onLooked: ((answer: () => void) => void) | undefined;
      const stat = (path: string, options: object, done: (...all: unknown[]) => void): void =>
        nodeFs.stat(path, options, (...results) => {
          if (onLooked === undefined || path !== lockPath()) done(...results);
          else onLooked(() => done(...results));
        });
      const { volume } = await openFile({ ...refusingFs().fs, stat: stat as NodeFs['stat'] });
      const looked = new Promise<() => void>((resolve) => (onLooked = resolve));
      vi.advanceTimersByTime(RENEWAL_MS);
      const answer = await looked;
      onLooked = undefined;
      pause();
      replaceLock();
      const written = volume.replace('vote', Uint8Array.of(1));
      await new Promise(setImmediate);
      answer();
      await expect(written).rejects.toThrow(LOST);
    });

    it('allows no write after a pause while it cannot be read', async () => {
      const disk = refusingFs();
      const { volume } = await openFile(disk.fs);
      pause();
      disk.refuseNext('stat', 'ESTALE');
      await expect(volume.replace('vote', Uint8Array.of(1))).rejects.toThrow('cannot be read');
      await volume.replace('vote', Uint8Array.of(1));
    });

    it('is created again if it was deleted manually', async () => {
      await open();
      rmSync(lockPath());
      vi.advanceTimersByTime(RENEWAL_MS);
      await expect.poll(() => existsSync(lockPath())).toBe(true);
      await expect(open()).rejects.toMatchObject({ kind: 'locked' });
    });
  });

  it('is respected if it is new and empty, because its owner may be about to write to it', async () => {
    writeFileSync(lockPath(), '');
    await expect(open()).rejects.toMatchObject({ kind: 'locked' });
  });

  it('is created on file systems without hard links', async () => {
    const link = ((_from: string, _to: string, done: (error: Error) => void) =>
      done(Object.assign(new Error('no links'), { code: 'EPERM' }))) as unknown as NodeFs['link'];
    const volume = await openNodeVolume({ directory, fs: { ...nodeFs, link } });
    volumes.push(volume);
    expect(readFileSync(lockPath(), 'utf8')).toBe(`${process.pid}\n`);
    await expect(open()).rejects.toMatchObject({ kind: 'locked' });
  });

  it('is not removed by `close` if it belongs to another process now', async () => {
    const volume = await open();
    rmSync(lockPath());
    writeFileSync(lockPath(), '12345\n');
    await volume.close();
    expect(readFileSync(lockPath(), 'utf8')).toBe('12345\n');
  });

  it('removes temporary files of ended processes, and keeps those of running ones', async () => {
    const ended = await endedPid();
    writeFileSync(join(directory, `~lock-${ended}-1`), `${ended}\n`);
    writeFileSync(join(directory, '~takeover-1-1'), `${ended}\n`);
    for (const name of readdirSync(directory))
      utimesSync(join(directory, name), hours(1), hours(1));
    const running = await sleeper();
    writeFileSync(join(directory, `~lock-${running}-1`), `${running}\n`);
    await open();
    expect(readdirSync(directory).toSorted()).toEqual([
      'odradek.pid',
      `~lock-${running}-1`,
      '~owner',
    ]);
  });
});

/**
 * Simulates processes that take the lock at the same time. Each has its own process id and file system. The calls of
 * all file systems finish in a random order. The calls of a killed process never finish.
 */
describe('processes that start at the same time', () => {
  class SimulatedProcesses {
    readonly random: Random;
    readonly running = new Set<number>();
    #ready: { pid: number; go: () => void }[] = [];
    constructor(seed: number) {
      this.random = seededRandom(seed);
    }

    fsOf(pid: number): NodeFs {
      return new Proxy(nodeFs as NodeFs, {
        get: (fs, call: keyof NodeFs) => {
          if (call === ('fsync' as keyof NodeFs))
            return (_fd: number, done: (error: null) => void) => this.#later(pid, () => done(null));
          return (...args: unknown[]) => {
            const done = args.at(-1) as (...results: unknown[]) => void;
            this.#later(pid, () =>
              (fs[call] as (...all: unknown[]) => void)(
                ...args.slice(0, -1),
                (...results: unknown[]) => this.#later(pid, () => done(...results)),
              ),
            );
          };
        },
      });
    }

    #later(pid: number, go: () => void): void {
      this.#ready.push({ pid, go });
    }

    kill(pid: number): void {
      this.running.delete(pid);
      this.#ready = this.#ready.filter((step) => step.pid !== pid);
    }

    /** Runs one step after the other until `isOver`. Kills up to `killsMax` processes at random. */
    async run(killsMax: number, isOver: () => boolean): Promise<void> {
      let kills = 0;
      while (!isOver()) {
        await new Promise(setImmediate);
        if (this.#ready.length === 0) continue;
        const [step] = this.#ready.splice(this.random.uint32() % this.#ready.length, 1);
        if (step === undefined || !this.running.has(step.pid)) continue;
        if (kills < killsMax && this.random.uint32() % 40 === 0) {
          kills += 1;
          this.kill(step.pid);
        } else step.go();
      }
    }
  }

  it.each([0, 3])('never own the folder together (up to %i are killed)', async (killsMax) => {
    const violations: string[] = [];
    for (let seed = 1; seed <= 12; seed++) {
      const processes = new SimulatedProcesses(seed);
      writeFileSync(lockPath(), '999999\n');
      const owners = new Set<number>();
      const outcomes = new Map<number, string>();
      for (let pid = 1_001; pid <= 1_006; pid++) {
        processes.running.add(pid);
        const io = createIo(processes.fsOf(pid));
        acquireLock(io, directory, 'odradek.pid', {
          pid,
          isRunning: (holder) =>
            holder.pid === undefined ? holder.isEmpty : processes.running.has(holder.pid),
        }).then(
          (_lock: FolderLock) => {
            outcomes.set(pid, 'owner');
            owners.add(pid);
            const present = [...owners].filter((owner) => processes.running.has(owner));
            if (present.length > 1)
              violations.push(`seed ${seed}: ${present.join(' and ')} own the folder`);
            if (readFileSync(lockPath(), 'utf8') !== `${pid}\n`)
              violations.push(`seed ${seed}: the lock does not name ${pid}`);
          },
          (error: { kind?: string; message: string }) =>
            outcomes.set(pid, error.kind === 'locked' ? 'locked' : error.message),
        );
      }
      await processes.run(killsMax, () => [...processes.running].every((pid) => outcomes.has(pid)));
      expect(
        [...outcomes.values()].filter((outcome) => outcome !== 'owner' && outcome !== 'locked'),
      ).toEqual([]);
      if (killsMax === 0) expect(owners.size, `seed ${seed}`).toBe(1);
      for (const name of readdirSync(directory)) rmSync(join(directory, name));
    }
    expect(violations).toEqual([]);
  });
});
