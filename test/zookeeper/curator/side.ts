/**
 * Runs the test suite of Curator, a ZooKeeper client, to compare Odradek with ZooKeeper. Each run tests one side of the
 * comparison: either Odradek or ZooKeeper. The results are kept in .cache/, so you can rerun one side and compare it
 * with the stored results of the other. As in Curator's own build, each test class gets a new JVM, and a failed test is
 * retried up to two times.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runInJvm, type Outcome } from './jvm.ts';
import { CACHE, type Side, type Suite } from './prepare.ts';

export const ATTEMPTS_MAX = 3;

export interface Result extends Outcome {
  readonly attempts: number;
}

/** The latest result of each test that has run. */
export type Results = Readonly<Record<string, Result>>;

export const print = (text: string): void => void process.stdout.write(`${text}\n`);

/** Removes the package from the name of a test. */
export const shortName = (test: string): string => test.slice(test.lastIndexOf('.') + 1);

export const classOf = (test: string): string => shortName(test).split('#')[0]!;

const folderOf = ({ versions }: Suite, side: Side): string =>
  join(CACHE, `results-${versions.curator}-${versions.zookeeper}`, side);

export const keptResults = (suite: Suite, side: Side): Results => {
  const file = join(folderOf(suite, side), 'results.json');
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Results) : {};
};

export const runSide = async (
  suite: Suite,
  side: Side,
  tests: readonly string[],
  jvms: number,
): Promise<void> => {
  const folder = folderOf(suite, side);
  mkdirSync(folder, { recursive: true });
  print(`${side}: ${tests.length} tests, with logs in ${folder}`);
  // The largest classes start first, so that the JVMs finish at about the same time.
  const waiting = [...new Set(tests.map(classOf))]
    .map((name) => tests.filter((it) => classOf(it) === name))
    .sort((a, b) => b.length - a.length);
  const work = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const name = classOf(next[0]!);
      const start = performance.now();
      const results = await runClass(suite.classPaths[side], next, join(folder, `${name}.log`));
      const all = { ...keptResults(suite, side), ...results };
      writeFileSync(join(folder, 'results.json'), JSON.stringify(all, undefined, 2));
      const passed = Object.values(results).filter((it) => it.status === 'passed').length;
      const seconds = Math.round((performance.now() - start) / 1000);
      print(`${side}: ${name}: ${passed} of ${next.length} passed in ${seconds} s`);
    }
  };
  await Promise.all(Array.from({ length: jvms }, work));
};

const runClass = async (
  classPath: string,
  tests: readonly string[],
  logFile: string,
): Promise<Results> => {
  rmSync(logFile, { force: true });
  const results: Record<string, Result> = {};
  const needsAttempt = (test: string): boolean => {
    const result = results[test];
    return result === undefined || (result.status === 'failed' && result.attempts < ATTEMPTS_MAX);
  };
  for (let open = tests; open.length > 0; open = tests.filter(needsAttempt)) {
    for (const [test, outcome] of await runInJvm(classPath, open, logFile)) {
      results[test] = { ...outcome, attempts: (results[test]?.attempts ?? 0) + 1 };
    }
  }
  return results;
};
