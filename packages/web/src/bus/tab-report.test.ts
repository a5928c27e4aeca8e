/**
 * Tests the broker status that a browser tab reports to the application. All tabs share one broker, which runs in the
 * web worker of the leading tab. A tab that has lost the leadership must no longer report problems of the broker that
 * it ran, even if that broker is still stopping.
 */
import type { BusStatus } from '@odradek/client';
import { expect, it } from 'vitest';
import { createBrowserClock } from '../host.ts';
import type { TabStatus } from '../worker/control.ts';
import type { SharedBroker } from '../worker/share-broker.ts';
import { TabReport } from './tab-report.ts';

/** The report of a tab whose worker has this status. */
async function reportOf(status: TabStatus): Promise<TabReport> {
  const shared = {
    clientHost: { clock: createBrowserClock() },
    epoch: 2,
    subscribe: () => () => {},
    status: async () => status,
  } as unknown as SharedBroker;
  const bus = { getSnapshot: () => ({}), subscribe: () => () => {} } as unknown as BusStatus;
  const report = new TabReport({
    name: crypto.randomUUID(),
    shared,
    status: bus,
    uplink: undefined,
  });
  // The storage is known as soon as the worker has answered.
  while (report.getSnapshot().storage.quotaBytes === undefined)
    await new Promise((resolve) => setTimeout(resolve, 5));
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
  expect(leading.getSnapshot()).toMatchObject({ isLeader: true, problems: broker.problems });
  const former = await reportOf({ role: 'standingDown', broker });
  expect(former.getSnapshot()).toMatchObject({ isLeader: false, problems: [] });
});
