/**
 * Measures how the machine's cores and a broker's main thread spend their time. This module reads /proc, so it works
 * only on Linux.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { until } from '../support/until.ts';
import type { Context } from './measurement.ts';

/** Percentages, which add up to 100. */
export type Shares = Readonly<Record<string, number>>;

type Group = 'waiting' | 'native code' | 'garbage collection' | 'Node' | 'XState' | 'Odradek';

const BUNDLE = 'packages/cli/dist/odradek.cjs';

export const profilerFlags = ({ tools, folder }: Context, fromStart = false): readonly string[] => {
  const query = new URLSearchParams({ folder, ...(fromStart && { fromStart: '' }) });
  return ['--import', `${pathToFileURL(join(tools, 'profiler.mjs')).href}?${query.toString()}`];
};

export const beginProfile = (pid: number): void => void process.kill(pid, 'SIGUSR2');

/** Ends the profile, and groups its samples by the function that was running. */
export async function endProfile({ folder, root }: Context, pid: number): Promise<Shares> {
  const file = join(folder, `${pid}.cpuprofile`);
  process.kill(pid, 'SIGUSR2');
  await until(() => existsSync(file));
  const profile = JSON.parse(readFileSync(file, 'utf8')) as Profiler.Profile;
  rmSync(file);
  const map = new SourceMap(
    JSON.parse(readFileSync(join(root, `${BUNDLE}.map`), 'utf8')) as SourceMapPayload,
  );
  const groups = new Map(profile.nodes.map(({ id, callFrame }) => [id, groupOf(callFrame, map)]));
  const times = {
    waiting: 0,
    'native code': 0,
    'garbage collection': 0,
    Node: 0,
    XState: 0,
    Odradek: 0,
  };
  profile.samples!.forEach((id, at) => (times[groups.get(id)!] += profile.timeDeltas![at]!));
  return sharesOf(times);
}

function groupOf(
  { functionName, url, lineNumber, columnNumber }: Profiler.ProfileNode['callFrame'],
  map: SourceMap,
): Group {
  if (functionName === '(idle)') return 'waiting';
  if (functionName === '(garbage collector)') return 'garbage collection';
  if (url === '') return 'native code';
  if (!url.endsWith(BUNDLE)) return 'Node';
  const entry = map.findEntry(lineNumber, columnNumber);
  return 'originalSource' in entry && entry.originalSource.includes('/xstate/')
    ? 'XState'
    : 'Odradek';
}

/**
 * Returns a function that returns the shares since this call. The first process is the broker that gets the requests.
 * Processes that start later are passed to the returned function.
 */
export function watchCores(pids: readonly number[]): (pids?: readonly number[]) => Shares {
  const before = { cores: coreTicks(), processes: pids.map(processTicks) };
  return (current = pids) => {
    const [user, nice, system, idle, disk, irq, softIrq] = coreTicks().map(
      (it, at) => it - before.cores[at]!,
    );
    const [broker = 0, ...others] = current.map(
      (pid, at) => processTicks(pid) - (before.processes[at] ?? 0),
    );
    const followers = others.reduce((sum, it) => sum + it, 0);
    const client = Math.max(0, user! + nice! + system! + irq! + softIrq! - broker - followers);
    return sharesOf({
      broker,
      followers,
      'client and kernel threads': client,
      idle: idle! + disk!,
    });
  };
}

const coreTicks = (): number[] =>
  readFileSync('/proc/stat', 'utf8').split(/\s+/).slice(1, 8).map(Number);

/** The time of all threads, in user and in kernel mode. */
function processTicks(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return Number(fields[11]) + Number(fields[12]);
}

/** The bytes that the process has written to files and sockets. */
export const writtenBytes = (pid: number): number =>
  Number(/wchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]);

function sharesOf(amounts: Readonly<Record<string, number>>): Shares {
  const total = Object.values(amounts).reduce((sum, it) => sum + it, 0);
  return Object.fromEntries(
    Object.entries(amounts).map(([name, it]) => [name, (100 * it) / total]),
  );
}
