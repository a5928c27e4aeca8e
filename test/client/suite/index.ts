/** Runs the client's test suite in a given environment, such as Node with TCP or a web page with WebSocket. */
import { afterAll, beforeAll, describe } from 'vitest';
import { adminTests } from './admin.ts';
import { errorTests } from './errors.ts';
import { beginningTests } from './beginning.ts';
import { busTests } from './bus.ts';
import { closingTests } from './closing.ts';
import { consumerProtocolTests } from './consumer-protocol.ts';
import { consumerTests } from './consumer.ts';
import { coordinationTests } from './coordination.ts';
import type { TestEnvironment } from './environment.ts';
import { groupTests } from './groups.ts';
import { producerTests } from './producer.ts';
import { expectNoOutput } from './no-output.ts';
import { queueTests } from './queues.ts';
import { rebalanceTests } from './rebalance.ts';
import { restartTests } from './restarts.ts';
import { SuiteContext } from './context.ts';

export type { TestEnvironment } from './environment.ts';

const WITHOUT_GROUPS = [producerTests, consumerTests, closingTests, errorTests];
const COMMON = [
  ...WITHOUT_GROUPS,
  groupTests,
  consumerProtocolTests,
  queueTests,
  adminTests,
  busTests,
  beginningTests,
  coordinationTests,
];
const PARTS = {
  whole: [...COMMON, rebalanceTests, restartTests],
  /** Without the slowest parts: rebalances and restarts of the broker. */
  short: COMMON,
  /** What a transport can get wrong: large and many requests, and connections that close or break. */
  transport: [...WITHOUT_GROUPS, restartTests],
};

export function clientSuite(
  environment: TestEnvironment,
  parts: keyof typeof PARTS = 'whole',
): void {
  describe(`over ${environment.name}`, () => {
    const context = new SuiteContext(environment);
    expectNoOutput();
    beforeAll(() => context.start(), 120_000);
    afterAll(() => context.stop());
    for (const part of PARTS[parts]) part(context);
  });
}
