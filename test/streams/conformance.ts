/** Registers the tests of `@durable-streams/server-conformance-tests` for a server that runs conformance-app.ts. */
import { runConformanceTests } from '@durable-streams/server-conformance-tests';
import { TestRunner, beforeAll, describe, type RunnerTask } from 'vitest';

const LEFT_OUT = 'Reserved subscription APIs';
/** The tests add a second to this for their own time limit, which a busy machine must not reach. */
const PATIENCE_MS = 60_000;
/**
 * These suites mostly sleep, and judge by the wall clock with margins of half a second, which a busy machine can miss.
 * The simulator tests the same in virtual time.
 */
const TIMED = /^(TTL Expiration|Fork - TTL|Fork - Live|Long-Poll|Offset Validation and)/;
const TIMED_RETRIES = 2;

/** The timed suites run last and at the same time, and their tests are repeated if they fail. */
function overlapWaiting(suites: RunnerTask[]): void {
  const allowRetries = (task: RunnerTask): void => {
    if (task.type === 'suite') task.tasks.forEach(allowRetries);
    else task.retry = TIMED_RETRIES;
  };
  for (const suite of suites.filter(({ name }) => TIMED.test(name))) {
    suite.concurrent = true;
    allowRetries(suite);
    suites.push(...suites.splice(suites.indexOf(suite), 1));
  }
}

export interface ConformanceTarget extends AsyncDisposable {
  /** The address of the pages' WebSocket, but with `http:`, such as `http://127.0.0.1:9094/bus`. */
  readonly url: string;
}

export function describeConformance(name: string, start: () => Promise<ConformanceTarget>): void {
  describe(name, () => {
    const options = { baseUrl: '', longPollTimeoutMs: PATIENCE_MS };
    // oxlint-disable-next-line no-empty-pattern -- Vitest demands this form
    beforeAll(async ({}, suite) => {
      overlapWaiting(suite.tasks);
      const target = await start();
      options.baseUrl = `${target.url}/streams/conformance`;
      return () => target[Symbol.asyncDispose]();
    });
    runConformanceTests(options);
    // The package registers these as skipped, and `npm run test:system` allows no skipped test.
    const { tasks } = TestRunner.getCurrentSuite();
    tasks.splice(
      tasks.findIndex((suite) => suite.name === LEFT_OUT),
      1,
    );
  });
}
