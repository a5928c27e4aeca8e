/**
 * Starts processes that compete for a lock (each runs contender.ts). A test can freeze and resume them, and read the
 * events that they report, such as acquiring the lock.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

export interface LockEvent {
  readonly kind: 'acquired' | 'held' | 'wrote' | 'lost' | 'failed' | 'gone';
  readonly name: string;
  readonly fence: number;
  /** Nanoseconds of the machine's monotonic clock. */
  readonly at: bigint;
  readonly reason?: string;
}

/**
 * Native modules, and modules that load files from their own folder, cannot be bundled. Without them, the processes use
 * slower replacements.
 */
const EXTERNAL = ['@node-rs/crc32', 'bufferutil', 'utf-8-validate', '@bokuweb/zstd-wasm'];

export async function bundleContender(folder: string): Promise<string> {
  const outfile = join(folder, 'contender.mjs');
  await build({
    entryPoints: [fileURLToPath(new URL('contender.ts', import.meta.url))],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    logLevel: 'silent',
    external: EXTERNAL,
    banner: {
      js: "import { createRequire as requireFor } from 'node:module'; const require = requireFor(import.meta.url);",
    },
  });
  return outfile;
}

export class Contender implements AsyncDisposable {
  readonly name: string;
  readonly events: LockEvent[] = [];
  readonly exited: Promise<void>;
  readonly #child: ChildProcess;
  #rest = '';
  #errors = '';

  constructor(program: string, name: string, args: readonly string[]) {
    this.name = name;
    this.#child = spawn(process.execPath, [program, ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#child.stdout!.setEncoding('utf8').on('data', (text: string) => this.#receive(text));
    this.#child.stderr!.setEncoding('utf8').on('data', (text: string) => (this.#errors += text));
    this.exited = new Promise((resolve) => this.#child.on('close', () => resolve()));
  }

  get errors(): string {
    return this.#errors;
  }

  /** The fencing token of the lock that the process holds, according to its last event. */
  get currentFence(): number | undefined {
    const last = this.events.findLast((it) => it.kind !== 'failed');
    return last !== undefined && ['acquired', 'held', 'wrote'].includes(last.kind)
      ? last.fence
      : undefined;
  }

  get fences(): readonly number[] {
    return this.events.filter((it) => it.kind === 'acquired').map((it) => it.fence);
  }

  freeze(): void {
    this.#child.kill('SIGSTOP');
  }

  resume(): void {
    this.#child.kill('SIGCONT');
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }

  /** Sends SIGTERM. The process releases its lock and exits. */
  async stop(): Promise<void> {
    this.#child.kill('SIGTERM');
    await this.exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.exited;
  }

  #receive(text: string): void {
    const lines = (this.#rest + text).split('\n');
    this.#rest = lines.pop()!;
    for (const line of lines) {
      const { at = '0', ...event } = JSON.parse(line) as Omit<LockEvent, 'at'> & { at?: string };
      this.events.push({ ...event, at: BigInt(at) });
    }
  }
}
