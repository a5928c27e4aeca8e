/** Samples all threads of a process with Linux's `perf`, which also sees the kernel and Node's thread pool. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { cpuMs } from './processes.ts';

/** A sample counts for the first pattern that fits its symbol and its binary. */
const KINDS: readonly (readonly [string, RegExp])[] = [
  ['kernel', /kernel\.kallsyms/],
  ['SHA-256', /sha256_block/],
  ['CRC-32C', /crc32/],
  ['copying and clearing memory', /mem(cpy|move|set)|OPENSSL_cleanse/],
  ['JavaScript and the rest of Node', /./],
];

/** Runs `work`, and describes where the process has spent its CPU time meanwhile. */
export async function profileOf(
  pid: number,
  folder: string,
  work: () => Promise<void>,
): Promise<string> {
  const data = join(folder, 'perf.data');
  const args = ['record', '-N', '-e', 'cpu-clock', '-F', '499', '-p', String(pid), '-o', data];
  const perf = spawn('perf', args, { stdio: 'ignore' });
  await once(perf, 'spawn');
  const exited = once(perf, 'exit');
  const before = { cpuMs: cpuMs(pid), atMs: performance.now() };
  await work().finally(() => perf.kill('SIGINT'));
  const usedMs = cpuMs(pid) - before.cpuMs;
  const cores = usedMs / (performance.now() - before.atMs);
  await exited;
  const options = { encoding: 'utf8', maxBuffer: 2 ** 28 } as const;
  const script = execFileSync('perf', ['script', '-i', data, '-F', 'tid,ip,sym,dso'], options);
  const samples = script.trim().split('\n');
  const share = (has: (sample: string) => boolean): string =>
    `${Math.round((100 * samples.filter(has).length) / samples.length)} %`;
  const kindOf = (sample: string): string => KINDS.find(([, fits]) => fits.test(sample))![0];
  return [
    `${usedMs} ms of CPU time on ${cores.toFixed(2)} cores`,
    `main thread ${share((sample) => Number.parseInt(sample) === pid)}`,
    ...KINDS.map(([kind]) => `${kind} ${share((sample) => kindOf(sample) === kind)}`),
  ].join(', ');
}
