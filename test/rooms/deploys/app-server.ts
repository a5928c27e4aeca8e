/** Runs server.mjs in a process of its own. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { killOnExit } from '../../support/broker-process.ts';
import { until } from '../../support/until.ts';

export interface ServerTask {
  /** A path from which the package is found. */
  readonly packages: string;
  readonly webPort: number;
  /** Starts two workers of `node:cluster`. With 'gateways', the broker is in the primary. */
  readonly workers?: 'brokers' | 'gateways';
  readonly dataDir?: string;
  readonly config?: Readonly<Record<string, string | number>>;
}

export interface AppServer extends AsyncDisposable {
  /** A line for each process that listens, and for each worker that has ended. */
  readonly printed: readonly { readonly brokers?: string; readonly exitCode?: number }[];
  readonly log: () => string;
  readonly exited: Promise<number | null>;
  /** Rejects if the process ends first. */
  listening(): Promise<void>;
  /** Resolves with the exit code. */
  stop(signal?: NodeJS.Signals): Promise<number | null>;
}

export function spawnAppServer(root: string, task: ServerTask): AppServer {
  const program = join(root, 'test/rooms/deploys/server.mjs');
  const child = spawn(process.execPath, [program, JSON.stringify(task)]);
  killOnExit(child);
  const printed: AppServer['printed'][number][] = [];
  let log = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (log += text));
  const lines = createInterface(child.stdout).on('line', (line) => printed.push(JSON.parse(line)));
  const firstLine = once(lines, 'line');
  const exited = once(child, 'close').then(([code]) => code as number | null);
  const stop: AppServer['stop'] = (signal) => (child.kill(signal), exited);
  return {
    printed,
    log: () => log,
    exited,
    async listening() {
      await Promise.race([
        firstLine,
        exited,
        until(() => printed.length > 0 || child.exitCode !== null || child.killed),
      ]);
      if (printed.length === 0) throw new Error(`the server has not started: ${log}`);
    },
    stop,
    [Symbol.asyncDispose]: async () => void (await stop('SIGKILL')),
  };
}
