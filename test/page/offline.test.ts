/**
 * Tests a web page that publishes records while its servers are unreachable. The page stores the records and sends them
 * later. Two tabs publish, and the test cuts the network at a random moment. Then the test kills and restarts the
 * browser and all brokers. In the end, each acknowledged record must be in the cluster exactly once, and the records of
 * each tab must be in order.
 */
import { seeded } from '@odradek/protocol/testing';
import type { Randomness } from '@odradek/protocol/testing';
import { expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { until } from '../support/until.ts';
import { OfflineSetup, TABS } from './offline-setup.ts';

const { seeds, rounds: CYCLES, report } = campaign('offline', 1);

/** Records that each tab publishes in a cycle. */
const RECORDS_PER_TAB = 2_000;
const RECORDS_PER_CYCLE = RECORDS_PER_TAB * TABS.length;
const HOUR_MS = 3_600_000;
/** More than a day, after which servers forget a producer (`producer.id.expiration.ms`). */
const LONG_ABSENCE_MS = 25 * HOUR_MS;
/**
 * After the network is back, the tabs send their records. The next failure follows at most this many milliseconds
 * later.
 */
const DISTURBED_MS_MAX = 400;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Cuts the network at a random moment, and moves the clocks forward by an hour or a day. Then kills the browser and all
 * brokers, and opens the browser again while the network is still cut.
 */
async function cycle(setup: OfflineSetup, randomness: Randomness): Promise<void> {
  const before = setup.acknowledged;
  const acknowledged = (): number => setup.acknowledged - before;
  const cutAt = randomness.below(RECORDS_PER_CYCLE);
  const killAt = cutAt + randomness.below(RECORDS_PER_CYCLE - cutAt);

  const publishing = Promise.all(TABS.map((name) => setup.publish(name, RECORDS_PER_TAB)));
  await until(() => acknowledged() >= cutAt);
  setup.cutNetwork();
  await setup.pass(randomness.oneIn(4) ? LONG_ABSENCE_MS : HOUR_MS);
  await until(() => acknowledged() >= killAt);
  await Promise.all([setup.killBrowser(), setup.killBrokers()]);
  await publishing;

  await Promise.all([setup.openBrowser(), setup.startBrokers()]);
  const missing = Math.ceil((RECORDS_PER_CYCLE - acknowledged()) / TABS.length);
  await Promise.all(TABS.map((name) => setup.publish(name, missing)));
  setup.heal();

  const flushing = setup.flush();
  const disturbance = randomness.pick(['none', 'broker', 'browser'] as const);
  if (disturbance !== 'none') await pause(randomness.below(DISTURBED_MS_MAX));
  if (disturbance === 'broker') await setup.restartBroker(1 + randomness.below(3));
  if (disturbance === 'browser') {
    await setup.killBrowser();
    await setup.openBrowser();
    await setup.flush();
  }
  await flushing;
}

it.each(seeds)(
  'records that tabs publish without a network arrive in the cluster once and in order (seed %d)',
  async (seed) => {
    const randomness = seeded(seed);
    await using setup = await OfflineSetup.start();
    await setup.openBrowser();
    for (let n = 1; n <= CYCLES; n++) {
      await cycle(setup, randomness);
      const { violations } = await setup.check();
      expect(violations).toEqual([]);
      for (const name of TABS) {
        const { pending, refused, notices } = await setup.outbox(name);
        expect({ pending, refused }).toEqual({ pending: 0, refused: 0 });
        expect(notices.filter(({ kind }) => kind !== 'producerExpired')).toEqual([]);
      }
    }
    report({ cycles: CYCLES, records: setup.acknowledged });
    expect(setup.acknowledged).toBeGreaterThanOrEqual(CYCLES * RECORDS_PER_CYCLE);
    expect(setup.failures).toEqual([]);
  },
  300_000 + CYCLES * 120_000,
);
