/**
 * Summarises a run of the test suite of kazoo, a ZooKeeper client for Python. To compare Odradek with Apache ZooKeeper,
 * it takes the tests that pass with ZooKeeper and counts how many of them also pass with Odradek.
 */

export interface TestResult {
  /** For example "test_lock.py::KazooLockTests::test_lock_one". */
  readonly name: string;
  readonly outcome: 'passed' | 'failed' | 'skipped';
  /** The first line of the error, or the reason why the test skipped itself. */
  readonly reason: string;
  /** True if the test or its set-up connected to a server. The other tests check only kazoo. */
  readonly usesServer: boolean;
}

export interface Run {
  readonly tests: readonly TestResult[];
  /** The last log lines of each server that exited although no test had stopped it. */
  readonly crashes: readonly string[];
}

export interface Summary {
  readonly tests: number;
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** The number of tests that ran and connected to a server, and how many of them passed. */
  readonly withServer: number;
  readonly passedWithServer: number;
  readonly notPassed: readonly Omit<TestResult, 'usesServer'>[];
}

/** Of `of` tests that pass with ZooKeeper, `passed` also pass with Odradek. */
export interface Share {
  readonly passed: number;
  readonly of: number;
}

export interface Comparison {
  readonly all: Share;
  readonly withServer: Share;
}

const hasPassed = (test: TestResult): boolean => test.outcome === 'passed';

export const summaryOf = ({ tests }: Run): Summary => {
  const withServer = tests.filter((it) => it.usesServer && it.outcome !== 'skipped');
  return {
    tests: tests.length,
    passed: tests.filter(hasPassed).length,
    failed: tests.filter((it) => it.outcome === 'failed').length,
    skipped: tests.filter((it) => it.outcome === 'skipped').length,
    withServer: withServer.length,
    passedWithServer: withServer.filter(hasPassed).length,
    notPassed: tests
      .filter((it) => !hasPassed(it))
      .map(({ name, outcome, reason }) => ({ name, outcome, reason })),
  };
};

export const compareRuns = (zookeeper: Run, odradek: Run): Comparison => {
  const passedWithOdradek = new Set(odradek.tests.filter(hasPassed).map((it) => it.name));
  const shareOf = (tests: readonly TestResult[]): Share => ({
    passed: tests.filter((it) => passedWithOdradek.has(it.name)).length,
    of: tests.length,
  });
  const expected = zookeeper.tests.filter(hasPassed);
  return { all: shareOf(expected), withServer: shareOf(expected.filter((it) => it.usesServer)) };
};

export const shareText = ({ passed, of }: Share): string =>
  of === 0 ? 'none' : `${passed} of ${of} (${((100 * passed) / of).toFixed(1)} %)`;

export const summaryText = (it: Summary): string =>
  [
    `${it.passed} passed, ${it.failed} failed, ${it.skipped} skipped`,
    `  passed, of all tests: ${shareText({ passed: it.passed, of: it.tests })}`,
    `  passed, of the tests that connect to a server: ${shareText({ passed: it.passedWithServer, of: it.withServer })}`,
    ...it.notPassed.map(({ name, outcome, reason }) => `  ${outcome} ${name}\n      ${reason}`),
  ].join('\n');
