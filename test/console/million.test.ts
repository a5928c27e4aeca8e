/**
 * Tests the web console's message list with a large topic. A normal run uses 100,000 records.
 * `npm run campaign -- --only timings` uses a million records, and also enforces time limits.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Page } from 'playwright-core';
import { connect } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { expectWithin, isMeasured, samples } from '../support/timing.ts';
import { ConsoleBrowser } from './console-page.ts';
import { memoryOf } from './memory.ts';
import { sharedBroker, type SharedBroker } from './shared-broker.ts';

const RECORDS = isMeasured ? 1_000_000 : 100_000;
const PARTITIONS = 4;
const FIRST_MS = 1_700_000_000_000;
const MEMORY_MB_MAX = 150;
const BUFFERED = 50_000;
const ROUNDS = samples(4);

describe(`the console with ${RECORDS.toLocaleString('en')} records`, () => {
  const browser = new ConsoleBrowser();
  let broker: SharedBroker;
  let bus: Bus;
  beforeAll(async () => {
    broker = await sharedBroker();
    bus = await connect({ host: createClientHost(), brokers: [broker.kafka] });
    await bus.admin.createTopic({ name: 'million', partitions: PARTITIONS });
    const encoder = new TextEncoder();
    let sent: Promise<unknown>[] = [];
    for (let n = 0; n < RECORDS; n += 1) {
      sent.push(
        bus.producer.send('million', {
          partition: n % PARTITIONS,
          key: null,
          value: encoder.encode(`{"n":${n},"text":"somebody must have been telling lies"}`),
          timestampMs: FIRST_MS + n,
        }),
      );
      if (sent.length === BUFFERED) {
        await Promise.all(sent);
        sent = [];
      }
    }
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await bus.close();
    await broker[Symbol.asyncDispose]();
  });

  it('opens at any position, scrolls without pauses and uses little memory', async () => {
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/topics/million/messages');
    await page.getByText(`"n":${RECORDS - 1},`).waitFor();
    const openings: number[] = [];
    for (const n of [0.4 * RECORDS, 4, RECORDS - 1_000, RECORDS / 8]) {
      const offset = `/topics/million/messages?partition=${n % PARTITIONS}&offset=${Math.floor(n / PARTITIONS)}`;
      openings.push(await timeToShow(page, offset, `"n":${n},`));
      const later = n + 500;
      const time = `/topics/million/messages?order=oldest&time=${FIRST_MS + later}`;
      openings.push(await timeToShow(page, time, `"n":${later},`));
    }
    await console.goTo('/topics/million/messages');
    await page.getByText(`"n":${RECORDS - 1},`).waitFor();
    // The fastest round counts, since other programs can delay a round.
    const rounds: number[] = [];
    for (let round = 0; round < ROUNDS; round += 1) rounds.push(await longestFrame(page));
    const frameMs = Math.min(...rounds);
    const memoryMb = await memoryOf(console);
    process.stdout.write(
      `opened in ${openings.map(Math.round).join(', ')} ms; longest frame of each round ${rounds.map(Math.round).join(', ')} ms; ${memoryMb.toFixed(1)} MB\n`,
    );
    expectWithin('time to open a position among a million records', Math.max(...openings), 300);
    expectWithin('the longest frame while scrolling', frameMs, 50);
    expect(memoryMb).toBeLessThan(MEMORY_MB_MAX);
  });
});

/** The time from the change of the address until the record is visible, as this process measures it. */
const timeToShow = async (page: Page, place: string, text: string): Promise<number> => {
  const startedMs = performance.now();
  await page.evaluate(`location.hash = ${JSON.stringify(place)}`);
  await page.getByText(text).waitFor();
  return performance.now() - startedMs;
};

interface Scroller {
  scrollTop: number;
  readonly scrollHeight: number;
}

/** Scrolls through the whole list in steps and jumps. Returns the longest time between two frames. */
const longestFrame = (page: Page): Promise<number> =>
  page.locator('.scroller').evaluate(async (element) => {
    const scroller = element as unknown as Scroller;
    const { requestAnimationFrame } = globalThis as unknown as {
      requestAnimationFrame(callback: (atMs: number) => void): void;
    };
    const frame = (): Promise<number> => new Promise((resolve) => requestAnimationFrame(resolve));
    let longestMs = 0;
    let beforeMs = await frame();
    for (let step = 0; step < 120; step += 1) {
      scroller.scrollTop += step % 20 === 19 ? scroller.scrollHeight / 7 : 120;
      const nowMs = await frame();
      longestMs = Math.max(longestMs, nowMs - beforeMs);
      beforeMs = nowMs;
    }
    scroller.scrollTop = 0;
    return longestMs;
  });
