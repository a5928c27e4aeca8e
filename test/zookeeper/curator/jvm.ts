/**
 * Runs tests of Curator, a Java client library for ZooKeeper. Each call of `runInJvm` starts a new JVM and runs
 * selected tests from one test class, with a time limit for each test.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ROOT } from './prepare.ts';

export const TEST_TIME_LIMIT_MS = 240_000;
/** The tests mostly sleep. With these flags, several JVMs can share a small machine. */
const JAVA_FLAGS = [
  '-Xmx512m',
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  // Maven runs Curator's tests with assertions, too.
  '-ea',
  '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
  '-Dorg.slf4j.simpleLogger.showDateTime=true',
  '-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS',
  `-Dodradek.node=${process.execPath}`,
  `-Dodradek.command=${join(ROOT, 'packages/cli/bin/odradek.js')}`,
];

export interface Outcome {
  readonly status: 'passed' | 'failed' | 'skipped';
  /** The first line of the error, or why Curator skips the test. Empty if the test has passed. */
  readonly reason: string;
}

/**
 * If the JVM ends early, the test that was running has failed, and the later tests have no outcome. At least one test
 * has an outcome. The logs of the JVM and of its servers are appended to `logFile`.
 */
export const runInJvm = async (
  classPath: string,
  tests: readonly string[],
  logFile: string,
): Promise<ReadonlyMap<string, Outcome>> => {
  const folder = mkdtempSync(join(tmpdir(), 'odradek-curator-'));
  const log = openSync(logFile, 'a');
  const args = [...JAVA_FLAGS, `-Djava.io.tmpdir=${folder}`, '-cp', classPath, 'RunTests', 'run'];
  // The JVM gets its own process group. So one signal ends it together with the brokers that it has started.
  const jvm = spawn('java', [...args, ...tests], {
    detached: true,
    stdio: ['ignore', 'pipe', log],
  });
  closeSync(log);
  const cleanUp = (): void => {
    killGroup(jvm.pid!);
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };
  process.on('exit', cleanUp);

  const outcomes = new Map<string, Outcome>();
  let running = tests[0]!;
  let reasonOfEnd = 'the JVM ended during the test';
  const limit = setTimeout(() => {
    reasonOfEnd = `no result after ${TEST_TIME_LIMIT_MS / 1000} s`;
    killGroup(jvm.pid!);
  }, TEST_TIME_LIMIT_MS);
  createInterface({ input: jvm.stdout! }).on('line', (line: string) => {
    const [event, test = '', reason = ''] = line.split('\t');
    if (!tests.includes(test)) return;
    limit.refresh();
    if (event === 'started') running = test;
    else outcomes.set(test, { status: event as Outcome['status'], reason });
  });
  await once(jvm, 'close');
  clearTimeout(limit);
  process.off('exit', cleanUp);
  cleanUp();
  if (!outcomes.has(running)) outcomes.set(running, { status: 'failed', reason: reasonOfEnd });
  return outcomes;
};

const killGroup = (leader: number): void => {
  try {
    process.kill(-leader, 'SIGKILL');
  } catch {
    // All processes of the group have ended.
  }
};
