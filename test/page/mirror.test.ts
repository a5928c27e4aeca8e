/**
 * Tests that a record travels from one browser to another through a server, and measures how long this takes. The
 * server has a topic, and each browser keeps a mirror (a local copy) of it. One browser publishes a record to the
 * topic, the server passes it on, and the other browser reads it from its own mirror.
 */
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { controlBrokers } from '../support/broker-control-node.ts';
import { expectWithin, isMeasured } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { startSite } from './page.ts';

const COUNT = isMeasured ? 100 : 20;
const P50_MS_MAX = 50;
const NEW_TOPIC_MS_MAX = 300;

const code = `
  import { openBus } from '@odradek/web/bus';
  const nowMs = () => performance.timeOrigin + performance.now();
  const took = [];
  globalThis.tab = {
    async open(upstream) {
      const bus = await openBus({ name: 'profile', upstream, mirror: ['moves'] });
      globalThis.bus = bus;
      // Otherwise the first record would share the processor with the downloads and the start of both pages.
      await Promise.all([bus.preload(), bus.admin.listTopics()]);
      (async () => {
        for await (const { value } of bus.consume('moves', { from: 'earliest' }))
          took.push({ ...value, tookMs: nowMs() - value.atMs });
      })();
    },
    async publish(from, count) {
      for (let n = 0; n < count; n++) {
        await bus.publish('moves', { value: { from, n, atMs: nowMs() } });
        await new Promise((resolve) => setTimeout(resolve, 20 + Math.random() * 40));
      }
    },
    took: () => took,
  };
`;

interface Received {
  readonly from: string;
  readonly n: number;
  readonly tookMs: number;
}
interface Tab {
  open(upstream: string): Promise<void>;
  publish(from: string, count: number): Promise<void>;
  took(): readonly Received[];
}

const inTab = <Name extends keyof Tab>(
  page: Page,
  name: Name,
  ...args: Parameters<Tab[Name]>
): Promise<Awaited<ReturnType<Tab[Name]>>> =>
  page.evaluate(
    ([method, given]): unknown => {
      const { tab } = globalThis as unknown as {
        tab: Record<string, (...args: unknown[]) => unknown>;
      };
      return tab[method]!(...given);
    },
    [name as string, args as unknown[]] as const,
  ) as Promise<Awaited<ReturnType<Tab[Name]>>>;

it('a record that one browser context publishes arrives in another one through the server', async () => {
  await using site = await startSite({ code });
  const policy = "default-src 'none'; script-src 'self'; connect-src 'self' ws://127.0.0.1:*";
  await using a = await site.open(policy);
  await using b = await site.open(policy);
  const { origin } = new URL(a.page.url());
  await using brokers = controlBrokers({ 'odradek.websocket.allowed.origins': origin });
  const { webSocket } = await brokers.start();
  const tabs = { a: a.page, b: b.page };
  for (const page of Object.values(tabs)) {
    await page.waitForFunction(() => 'tab' in globalThis);
    await inTab(page, 'open', `ws://${webSocket.host}:${webSocket.port}`);
  }
  const received = (page: Page, from: string) =>
    inTab(page, 'took').then((all) => all.filter((it) => it.from === from));
  // The first record creates the topic and its mirrors.
  await inTab(a.page, 'publish', 'warm-up', 1);
  for (const page of Object.values(tabs))
    await until(async () => (await received(page, 'warm-up')).length === 1);
  const [first] = await received(a.page, 'warm-up');
  expectWithin('delay of the first record of a new topic', first!.tookMs, NEW_TOPIC_MS_MAX);

  await inTab(a.page, 'publish', 'a', COUNT);
  await until(async () => (await received(b.page, 'a')).length === COUNT);
  const arrived = await received(b.page, 'a');
  expect(arrived.map(({ n }) => n)).toEqual(Array.from({ length: COUNT }, (_, n) => n));
  const sorted = arrived.map(({ tookMs }) => tookMs).toSorted((one, other) => one - other);
  const at = (share: number) => sorted[Math.floor(share * COUNT)]!;
  expectWithin('delay from one browser context to another, p50', at(0.5), P50_MS_MAX);
  for (const { errors } of [a, b]) expect(errors).toEqual([]);
});
