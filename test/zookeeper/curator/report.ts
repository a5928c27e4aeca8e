/**
 * Compares the results of two runs of Curator's tests: one against ZooKeeper, and one against Odradek. Curator is a
 * Java library for ZooKeeper. The comparison is printed in the terminal and saved in docs/.
 */
import { SIDES, type Side } from './prepare.ts';
import { classOf, shortName, type Results } from './side.ts';

/**
 * Why Odradek does not pass a test, or the tests of a class. These tests run, and their failures count like all others.
 */
const EXPLANATIONS: Readonly<Record<string, string>> = {
  TestLeaderSelectorEdges:
    "The test simulates a failure by subclassing ZooKeeper's Java server. Odradek does not run that subclass, so the failure that the test expects never happens.",
  'TestInterProcessSemaphoreCluster#testCluster':
    'The test restarts two of three servers as an ensemble of two. Odradek refuses an even number of voters.',
};

export interface NotPassed {
  readonly test: string;
  readonly status: 'failed' | 'skipped';
  readonly reason: string;
  readonly explanation?: string;
}

export interface Summary {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** Of the tests that Curator does not skip. */
  readonly percentPassed: number;
  /** The tests that passed only when they were repeated. They are included in `passed`. */
  readonly passedWhenRepeated: readonly string[];
  readonly notPassed: readonly NotPassed[];
}

export interface Comparison extends Readonly<Record<Side, Summary>> {
  readonly passedWithBoth: number;
  /** The share of the tests that pass with ZooKeeper which also pass with Odradek. */
  readonly percentOfZooKeeper: number;
}

export const compare = (
  tests: readonly string[],
  results: Readonly<Record<Side, Results>>,
): Comparison => {
  const zookeeper = summarize(tests, results.zookeeper, 'zookeeper');
  const passedWithBoth = tests.filter((test) =>
    SIDES.every((side) => results[side][test]?.status === 'passed'),
  ).length;
  return {
    passedWithBoth,
    percentOfZooKeeper: percent(passedWithBoth, zookeeper.passed),
    zookeeper,
    odradek: summarize(tests, results.odradek, 'odradek'),
  };
};

const summarize = (tests: readonly string[], results: Results, side: Side): Summary => {
  const passedWhenRepeated: string[] = [];
  const notPassed: NotPassed[] = [];
  let passed = 0;
  for (const test of tests.filter((it) => it in results)) {
    const { status, reason, attempts } = results[test]!;
    if (status === 'passed') {
      passed++;
      if (attempts > 1) passedWhenRepeated.push(shortName(test));
    } else {
      const explanation = side === 'odradek' ? explain(test) : undefined;
      notPassed.push({ test: shortName(test), status, reason: shorten(reason), explanation });
    }
  }
  const failed = notPassed.filter((it) => it.status === 'failed').length;
  const skipped = notPassed.length - failed;
  const percentPassed = percent(passed, passed + failed);
  return { passed, failed, skipped, percentPassed, passedWhenRepeated, notPassed };
};

const explain = (test: string): string | undefined =>
  EXPLANATIONS[shortName(test)] ?? EXPLANATIONS[classOf(test)];

/** JUnit's reason for a disabled test repeats the whole signature of its method. */
const shorten = (reason: string): string =>
  reason.endsWith(' is @Disabled') ? 'Curator has disabled this test.' : reason;

/** Rounds down to one decimal place, so that rounding never lifts a share to its limit. */
const percent = (part: number, whole: number): number =>
  whole === 0 ? 0 : Math.floor((1000 * part) / whole) / 10;

export const describeSide = (side: Side, summary: Summary): string => {
  const { passed, failed, skipped, percentPassed } = summary;
  return [
    `${side}: ${passed} passed, ${failed} failed, ${skipped} skipped (${percentPassed} % of the tests that ran pass)`,
    ...summary.notPassed.flatMap(({ status, test, reason, explanation }) => [
      `  ${status}: ${test}`,
      `    ${reason}`,
      ...(explanation === undefined ? [] : [`    ${explanation}`]),
    ]),
    ...summary.passedWhenRepeated.map((test) => `  passed when repeated: ${test}`),
  ].join('\n');
};
