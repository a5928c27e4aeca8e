/** Scans, rechecks, slow pages and reconnects, while writes never pause. Each moment of each page has to be one of the log. */
import { isDeepStrictEqual } from 'node:util';
import { SeededRandom } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import { campaign } from '../../support/campaign.ts';
import { Desk, type Question } from './desk.ts';
import { FamilyDesk } from './family-desk.ts';
import { StrictPage } from './strict-page.ts';

const { seeds, rounds } = campaign('query-races', 3);
const [first, ...failed] = seeds;
const STRIDE = 100_003;
const KEYS = 40;
const STEPS = 150;
const TABLES = ['tickets', 'tickets', 'notes'] as const;

function questionOf(random: SeededRandom): Question {
  const of = random.pick(TABLES);
  if (random.happens(0.25)) return { of };
  return {
    of,
    index: random.happens(0.25) ? undefined : random.pick(['n', 'n', 'price'] as const),
    from: random.below(10),
    order: random.pick(['asc', 'desc'] as const),
    limit: random.pick([0, 0, 1, 3, 10, 100]),
  };
}

const next = Array.from({ length: rounds }, (_, round) => first! + round * STRIDE);
it.each([...next, ...failed])('shows only states of the log, with seed %i', async (seed) => {
  // With every other seed, the notes are children of the tickets.
  const Kind = seed % 2 === 0 ? Desk : FamilyDesk;
  const random = new SeededRandom(seed, 'races');
  const connection = { scannedRowsPerSecond: [30, 100, 10_000][seed % 3]! };
  const desk = await Kind.start({ connection }, { seed, inBrokers: random.happens(0.5) });
  const { world, bosses } = desk;
  const padded = random.pick([0, 0.3]);
  const pending: Promise<unknown>[] = [];
  const write = (): void => {
    const [n, price, owner] = [random.below(20), random.below(20), random.pick(['ann', 'bob'])];
    const value = { n, price, owner, pad: 'x'.repeat(random.happens(padded) ? 10_000 : 0) };
    const of = random.pick(TABLES);
    pending.push(desk.write(of, `k${random.below(KEYS)}`, random.happens(0.2) ? null : value));
    if (random.happens(0.1)) pending.push(desk.write('tickets', 'secret', n % 2 ? { n } : null));
  };
  const pages = [await StrictPage.open(desk, 'ann'), await StrictPage.open(desk, 'bob')];
  const checks: (() => void)[] = [];
  for (const page of pages)
    page.onMoment = () => {
      const { user, head, copies } = page;
      const offset = head.position?.offset ?? -1;
      const live = copies.filter((it) => it.isLive && it !== head).map((it) => ({ ...it }));
      const answers = (isBoss: boolean): unknown[] =>
        live.map((it) => desk.answer(it.question!, user, offset, isBoss));
      const shown = live.map((it) => it.shown);
      checks.push(() => {
        const isBoss = user === 'ann' && isDeepStrictEqual(shown, answers(true));
        const about = JSON.stringify([user, offset, live.map((it) => it.question)]);
        expect([about, shown]).toEqual([about, answers(isBoss)]);
      });
    };
  for (let count = 0; count < 2 * KEYS; count++) write();
  for (let step = 0; step < STEPS; step++) {
    for (let count = random.below(5); count > 0; count--) write();
    const page = random.pick(pages);
    if (random.happens(0.2)) page.add(questionOf(random));
    if (page.copies.length > 7) page.remove(random.pick(page.copies.slice(1)));
    if (random.happens(0.08)) page.wire.connection.pause();
    else if (random.happens(0.15)) page.wire.connection.resume();
    if (random.happens(0.08)) {
      if (!bosses.delete('ann')) bosses.add('ann');
      pending.push(desk.server.recheck());
    }
    if (random.happens(0.06)) {
      page.disconnect();
      await page.connect();
    }
    await world.wait(random.pick([0, 1, 5, 50, 400]));
  }
  await world.result(Promise.all(pending));
  for (const page of pages) page.wire.connection.resume();
  await pages[0]!.expectRight();
  expect((await pages[1]!.expectRight()).keys).not.toContain('secret');
  expect(checks.length).toBeGreaterThan(10);
  for (const check of checks) check();
});
