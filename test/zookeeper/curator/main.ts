/**
 * Runs Apache Curator's tests against ZooKeeper and Odradek, and compares the results. run.mjs bundles this file and
 * starts it.
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { TEST_TIME_LIMIT_MS } from './jvm.ts';
import { prepareSuite, ROOT, SIDES, type Side, type Suite } from './prepare.ts';
import { compare, describeSide, type Comparison } from './report.ts';
import { ATTEMPTS_MAX, classOf, keptResults, print, runSide, shortName } from './side.ts';

const PERCENT_MIN = 95;
const RECORD = 'scripts/generate/figures/zookeeper-curator.json';
const USAGE = `Usage: node test/zookeeper/curator/run.mjs [options]

Runs Apache Curator's tests of its recipes against ZooKeeper and against Odradek. Needs a JDK 25 or newer and Maven.

  --side NAME    run only zookeeper or odradek, and use the kept results of the other side
  --only NAMES   run only these classes or tests, for example TestNodeCache,TestLeaderLatch#testWaiting
  --jvms N       the number of JVMs that run at the same time (default: 6)
  --report       run no tests, and report the kept results

Without --only, the command writes ${RECORD} if both sides have a result for every test.
The exit code is 1 if Odradek passes less than ${PERCENT_MIN} % of the tests that pass with ZooKeeper.`;

const main = async (): Promise<number> => {
  const { values: options } = parseArgs({
    options: {
      side: { type: 'string' },
      only: { type: 'string' },
      jvms: { type: 'string', default: '6' },
      report: { type: 'boolean' },
      help: { type: 'boolean' },
    },
  });
  if (options.help) {
    print(USAGE);
    return 0;
  }
  const sides = SIDES.filter((it) => options.side === undefined || it === options.side);
  if (sides.length === 0) throw new Error('--side must be zookeeper or odradek.');
  const jvms = Number(options.jvms);
  if (!Number.isInteger(jvms) || jvms < 1) throw new Error('--jvms must be a positive integer.');
  // Each JVM adds an exit listener, which ends its processes. A signal alone would not call the listeners.
  process.setMaxListeners(jvms + 10);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(2));

  const suite = await prepareSuite();
  const tests = options.only === undefined ? suite.tests : select(suite.tests, options.only);
  for (const side of options.report ? [] : sides) {
    if (side === 'odradek') execFileSync(process.execPath, [join(ROOT, 'scripts/build.mjs')]);
    await runSide(suite, side, tests, jvms);
  }
  return report(suite, tests, options.only === undefined);
};

const select = (tests: readonly string[], names: string): readonly string[] => {
  const selected = names.split(',').flatMap((name) => {
    const found = tests.filter((it) => classOf(it) === name || shortName(it) === name);
    if (found.length === 0) throw new Error(`Curator has no class or test named "${name}".`);
    return found;
  });
  return [...new Set(selected)];
};

/** Returns the exit code. */
const report = (suite: Suite, tests: readonly string[], shouldRecord: boolean): number => {
  const results = {
    zookeeper: keptResults(suite, 'zookeeper'),
    odradek: keptResults(suite, 'odradek'),
  };
  const comparison = compare(tests, results);
  const isComplete = (side: Side): boolean => tests.every((it) => it in results[side]);
  for (const side of SIDES) {
    const missing = `${side}: results are missing. Run this side to compare the two.`;
    print(`\n${isComplete(side) ? describeSide(side, comparison[side]) : missing}`);
  }
  if (!SIDES.every(isComplete)) return 0;
  const { passedWithBoth, percentOfZooKeeper, zookeeper } = comparison;
  print(
    `\nOdradek passes ${passedWithBoth} of the ${zookeeper.passed} tests that pass with ZooKeeper: ` +
      `${percentOfZooKeeper} % (at least ${PERCENT_MIN} % are required).`,
  );
  if (shouldRecord) writeRecord(suite, comparison);
  return percentOfZooKeeper >= PERCENT_MIN ? 0 : 1;
};

const writeRecord = ({ versions, tests }: Suite, comparison: Comparison): void => {
  const record = {
    date: new Date().toISOString().slice(0, 10),
    versions,
    tests: tests.length,
    attemptsMax: ATTEMPTS_MAX,
    testTimeLimitMs: TEST_TIME_LIMIT_MS,
    ...comparison,
  };
  writeFileSync(join(ROOT, RECORD), `${JSON.stringify(record, undefined, 2)}\n`);
  execFileSync('npx', ['oxfmt', RECORD], { cwd: ROOT });
};

try {
  process.exitCode = await main();
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(2);
}
