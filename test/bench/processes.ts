/**
 * Starts and stops the child processes of the benchmark. Each process prints a line when it is ready, and stops on
 * SIGTERM.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../support/until.ts';

export interface Child<Ready> {
  readonly process: ChildProcess;
  readonly ready: Ready;
  stop(): Promise<void>;
}

/** Without `taskset`, the operating system selects the core of each process. */
const hasTaskset = spawnSync('taskset', ['-V'], { stdio: 'ignore' }).status === 0;
/** Servers run on core 0 and clients on core 1. With 'any' the operating system selects the core. */
export type Core = 0 | 1 | 'any';
export const pinned = (core: Core, command: string, args: readonly string[]): [string, string[]] =>
  hasTaskset && core !== 'any'
    ? ['taskset', ['-c', String(core), command, ...args]]
    : [command, [...args]];

/** Starts a program that prints no line when it is ready. `stop` kills it. */
export const spawnPinned = (
  core: Core,
  command: string,
  args: readonly string[],
): Omit<Child<never>, 'ready'> => {
  const child = spawn(...pinned(core, command, args), { stdio: 'ignore' });
  const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  return {
    process: child,
    async stop() {
      child.kill('SIGKILL');
      await exited;
    },
  };
};

export const start = async <Ready>(
  core: Core,
  command: string,
  args: readonly string[],
  options: {
    readonly env?: NodeJS.ProcessEnv;
    /** Reads the result from the line that reports that the child is ready. Returns undefined for earlier lines. */
    readonly readyFrom: (line: string) => Ready | undefined;
    readonly timeoutMs?: number;
  },
): Promise<Child<Ready>> => {
  const [program, programArgs] = pinned(core, command, args);
  const child = spawn(program, programArgs, {
    stdio: ['pipe', 'pipe', 'pipe'],
    env: { ...process.env, ...options.env },
  });
  let errors = '';
  child.stderr.on('data', (chunk: Buffer) => (errors = (errors + chunk.toString()).slice(-4_000)));
  const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  const ready = await new Promise<Ready>((resolve, reject) => {
    const timer = setTimeout(() => {
      child.kill('SIGKILL');
      reject(
        new Error(`${command} ${args.join(' ')} was not ready before the timeout:\n${errors}`),
      );
    }, options.timeoutMs ?? 60_000);
    createInterface({ input: child.stdout }).on('line', (line) => {
      const result = options.readyFrom(line);
      if (result === undefined) return;
      clearTimeout(timer);
      resolve(result);
    });
    child.once('exit', (code) => {
      clearTimeout(timer);
      reject(new Error(`${command} ${args.join(' ')} exited with code ${code}:\n${errors}`));
    });
  });
  return {
    process: child,
    ready,
    async stop() {
      child.kill('SIGTERM');
      const timer = setTimeout(() => child.kill('SIGKILL'), 15_000);
      await exited;
      clearTimeout(timer);
    },
  };
};

/** Resident memory in MiB, from /proc. 'VmHWM' is the highest so far. Undefined on systems without /proc. */
export const residentMiB = (
  pid: number,
  field: 'VmRSS' | 'VmHWM' | 'RssAnon' = 'VmRSS',
): number | undefined => {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    const match = new RegExp(`${field}:\\s+(\\d+) kB`).exec(status);
    return match === null ? undefined : Number(match[1]) / 1024;
  } catch {
    return undefined;
  }
};

export const freePort = (): Promise<number> =>
  new Promise((resolve) => {
    const server = createServer().listen(0, '127.0.0.1', () => {
      const { port } = server.address() as { port: number };
      server.close(() => resolve(port));
    });
  });

/** The CPU time of all threads of a process, in steps of 10 ms. Linux only. */
export const cpuMs = (pid: number): number => {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
  return 10 * (Number(fields[11]) + Number(fields[12]));
};

/** Waits until the process uses almost no CPU time. */
export const untilResting = (pid: number): Promise<void> =>
  until(async () => {
    const beforeMs = cpuMs(pid);
    await sleep(200);
    return cpuMs(pid) - beforeMs <= 10;
  });

export const untilOpen = (target: { host: string; port: number }): Promise<void> =>
  until(
    () =>
      new Promise<boolean>((resolve) => {
        const socket = createConnection(target, () => {
          socket.destroy();
          resolve(true);
        });
        socket.once('error', () => resolve(false));
      }),
  );
