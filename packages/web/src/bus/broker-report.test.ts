/**
 * Tests the broker status that a browser tab reports to the application. All tabs share one broker, which runs in the
 * web worker of the leading tab. A tab that has lost the leadership must no longer report problems of the broker that
 * it ran, even if that broker is still stopping.
 */
import { expect, it } from 'vitest';
import type { TabStatus } from '../worker/control.ts';
import type { SharedBroker } from '../worker/share-broker.ts';
import { BrokerReport } from './broker-report.ts';

/** The report of a tab whose worker has this status. */
async function reportOf(status: TabStatus): Promise<BrokerReport> {
  const shared = { epoch: 2, subscribe: () => () => {}, status: async () => status };
  const report = new BrokerReport(crypto.randomUUID(), shared as unknown as SharedBroker);
  await report.check();
  report.close();
  return report;
}

it('only the broker of the leading tab counts, not one that is still stopping', async () => {
  const broker = {
    state: 'failed',
    location: 'opfs:test',
    durability: 'os',
    problems: ['the broker is failed'],
    epoch: 1,
    isPersisted: false,
  } as const;
  const leading = await reportOf({ role: 'leading', broker });
  expect(leading).toMatchObject({ isLeader: true, host: { problems: broker.problems } });
  const former = await reportOf({ role: 'standingDown', broker });
  expect(former).toMatchObject({ isLeader: false, host: undefined });
});
