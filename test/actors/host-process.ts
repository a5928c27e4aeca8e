/** Runs host-program.ts in processes that a test can kill and freeze. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { Clearing } from '@odradek/simulator/actors';
import { build } from 'esbuild';
import { killOnExit } from '../support/broker-process.ts';

/** @param file - exports the kinds to host, relative to this folder. Its `odradek/xstate` becomes the sources. */
export async function bundleHost(folder: string, file?: string): Promise<string> {
  const outfile = join(folder, 'host.mjs');
  const resolveDir = fileURLToPath(new URL('.', import.meta.url));
  const kinds = file && `Object.values(await import('${file}')).filter((it) => it.machine)`;
  const contents = `import { runHost } from './host-program.ts'; await runHost(process.argv[2], ${kinds});`;
  await build({
    stdin: { contents, resolveDir },
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    logLevel: 'silent',
    alias: { 'odradek/xstate': '@odradek/actors' },
    external: ['@node-rs/crc32', 'bufferutil', 'utf-8-validate', '@bokuweb/zstd-wasm'],
    banner: {
      js: "import { createRequire as requireFor } from 'node:module'; const require = requireFor(import.meta.url);",
    },
  });
  return outfile;
}

export class HostProcess implements AsyncDisposable {
  /** Of all its runs, as are the errors. */
  readonly clearings: Clearing[] = [];
  readonly errors: string[] = [];
  /** The number of partitions that take steps here. */
  running = 0;
  readonly #args: readonly string[];
  #child!: ChildProcess;
  #closed!: Promise<unknown>;

  constructor(program: string, brokers: string) {
    this.#args = [program, brokers];
    this.start();
  }

  get pid(): number {
    return this.#child.pid!;
  }

  start(): void {
    this.#child = spawn(process.execPath, this.#args, { stdio: ['ignore', 'pipe', 'inherit'] });
    this.#closed = once(this.#child, 'close');
    killOnExit(this.#child);
    createInterface(this.#child.stdout!).on('line', (text) => {
      const line = JSON.parse(text) as { clearing?: Clearing; error?: string; running?: number };
      if (line.clearing !== undefined) this.clearings.push(line.clearing);
      if (line.error !== undefined) this.errors.push(line.error);
      this.running = line.running ?? this.running;
    });
  }

  /** Throws if the process has ended by itself. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
    this.running = 0;
    const { exitCode } = this.#child;
    if (exitCode !== null) throw new Error(`a host has exited with ${exitCode}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
