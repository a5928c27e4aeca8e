/**
 * Starts three brokers and a browser for offline.test.ts. The brokers form a cluster, and the browser has two tabs. A
 * test can cut the network between the browser and the brokers. It can also kill the browser and the brokers, and start
 * them again.
 */
import { Admin, readTopic } from '@odradek/client';
import { utf8Decode } from '@odradek/protocol';
import type { Page } from 'playwright-core';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { CuttingProxy } from '../support/cutting-proxy.ts';
import { GatewayCluster } from '../support/gateway-cluster.ts';
import { PersistentBrowser } from '../support/persistent-browser.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import type { TemporaryFolder } from '../support/temporary-folder.ts';
import { isThroughGateway } from '../support/through-gateway.ts';
import { until } from '../support/until.ts';
import { moveClocks, movableClocks, adjustableClock } from './clocks.ts';
import { serveSite } from './page.ts';
import type { ServedSite } from './page.ts';

export const TABS = ['a', 'b'] as const;
export type TabName = (typeof TABS)[number];

const TOPIC = 'orders';
const BURST = 100;
const OPEN_TIMEOUT_MS = 60_000;

/**
 * The page calls `acknowledged` after each acknowledgement. So the test knows the acknowledged records even if the tab
 * is killed.
 */
const code = (upstream: readonly string[]): string => `
  import { openBus } from '@odradek/web/bus';
  const bus = await openBus({ name: 'offline', upstream: ${JSON.stringify(upstream)} });
  globalThis.tab = {
    async publish(run, count) {
      for (let n = 0; n < count; await acknowledged(run, n))
        await Promise.all(
          Array.from({ length: Math.min(${BURST}, count - n) }, () =>
            bus.publish('${TOPIC}', { key: run[0], value: run + ':' + n++ }),
          ),
        );
    },
    flush: () => bus.flush(),
    outbox: () => bus.getSnapshot().outbox,
  };
`;

interface Tab {
  publish(run: string, count: number): Promise<void>;
  flush(): Promise<void>;
  outbox(): OutboxState;
}
declare const tab: Tab;

export interface OutboxState {
  readonly pending: number;
  readonly refused: number;
  readonly stalled: string | undefined;
  readonly notices: readonly { readonly kind: string; readonly message: string }[];
}

type Clock = Awaited<ReturnType<typeof adjustableClock>>;

interface Parts {
  readonly folder: TemporaryFolder;
  readonly profile: TemporaryFolder;
  readonly clock: Clock;
  readonly proxies: readonly CuttingProxy[];
  readonly brokers: ClusterProcesses | GatewayCluster;
  readonly site: ServedSite;
  readonly ahead: { ms: number };
}

export class OfflineSetup implements AsyncDisposable {
  readonly #parts: Parts;
  #browser: PersistentBrowser | undefined;
  readonly #pages = new Map<TabName, Page>();
  #runs = 0;
  /** The number of acknowledged records of each call of `publish`. A key consists of the tab and a number: "a1". */
  readonly #acknowledged = new Map<string, number>();
  readonly #failures: string[] = [];

  static async start(): Promise<OfflineSetup> {
    const [folder, profile] = [await temporaryFolder(), await temporaryFolder()];
    const clock = await adjustableClock(folder.path);
    const proxies: CuttingProxy[] = [];
    // The page reaches the brokers only through these proxies.
    const own = async ({
      port,
      httpPort,
    }: {
      readonly port: number;
      readonly httpPort: number;
    }) => {
      const proxy = await CuttingProxy.to({ host: '127.0.0.1', port: httpPort });
      proxies.push(proxy);
      return {
        'advertised.listeners': `PLAINTEXT://127.0.0.1:${port},WS://127.0.0.1:${proxy.port}`,
      };
    };
    const config = { 'min.insync.replicas': '2' };
    const brokers = isThroughGateway
      ? await GatewayCluster.start({ config, own })
      : await ClusterProcesses.start({
          folder: folder.path,
          config,
          nodeFlags: [clock.flag],
          own: (_, ports) => own(ports),
        });
    const ahead = { ms: 0 };
    const site = await serveSite(
      { code: code(proxies.map((proxy) => `ws://127.0.0.1:${proxy.port}`)) },
      { prelude: () => movableClocks(ahead.ms) },
    );
    const setup = new OfflineSetup({ folder, profile, clock, proxies, brokers, site, ahead });
    await setup.#createTopic();
    return setup;
  }

  private constructor(parts: Parts) {
    this.#parts = parts;
  }

  get acknowledged(): number {
    return [...this.#acknowledged.values()].reduce((sum, count) => sum + count, 0);
  }

  /**
   * Opens the tabs. This works even while the network is cut, because the page comes from another server. In a real
   * application, a service worker would serve it.
   */
  async openBrowser(): Promise<void> {
    const browser = await PersistentBrowser.start(this.#parts.profile.path);
    this.#browser = browser;
    await Promise.all(
      TABS.map(async (name) => {
        const page = await browser.tabs.newPage();
        page.on('pageerror', (error) => this.#failures.push(`${name}: ${String(error)}`));
        await page.exposeFunction('acknowledged', (run: string, count: number) => {
          this.#acknowledged.set(run, count);
        });
        await page.goto(this.#parts.site.origin);
        // `waitForFunction` would not work, because a hidden page draws no frames.
        await until(() => page.evaluate(() => 'tab' in globalThis), OPEN_TIMEOUT_MS);
        this.#pages.set(name, page);
      }),
    );
  }

  async killBrowser(): Promise<void> {
    const browser = this.#browser;
    this.#browser = undefined;
    this.#pages.clear();
    await browser?.kill();
  }

  /** Resolves when all records are acknowledged or the browser was killed. */
  async publish(name: TabName, count: number): Promise<void> {
    const run = `${name}${(this.#runs += 1)}`;
    this.#acknowledged.set(run, 0);
    const publishing = this.#pages
      .get(name)!
      .evaluate(([as, many]) => tab.publish(as, many), [run, count] as const);
    await this.#unlessKilled([publishing]);
  }

  /** Simulates a network that drops all packets. Connections stay open. */
  cutNetwork(): void {
    for (const proxy of this.#parts.proxies) proxy.cut();
  }

  heal(): void {
    for (const proxy of this.#parts.proxies) proxy.heal();
  }

  /** Moves the clocks forward. This affects the tabs at once, and the brokers from their next start. */
  async pass(ms: number): Promise<void> {
    const { ahead, clock } = this.#parts;
    ahead.ms += ms;
    await clock.set(ahead.ms);
    const [page] = this.#pages.values();
    if (page !== undefined) await moveClocks(page, { wallMs: ms, monotonicMs: ms });
  }

  killBrokers(): Promise<void> {
    return this.#parts.brokers.killAll();
  }

  startBrokers(): Promise<void> {
    return this.#parts.brokers.startAll();
  }

  async restartBroker(nodeId: number): Promise<void> {
    await this.#parts.brokers.kill(nodeId);
    await this.#parts.brokers.start(nodeId);
  }

  /** Resolves when all records are sent or refused, or the browser was killed. */
  async flush(): Promise<void> {
    await this.#unlessKilled(
      [...this.#pages.values()].map(async (page) => {
        // Browsers send this event to the page when the network is back.
        await page.evaluate("dispatchEvent(new Event('online'))");
        await page.evaluate(() => tab.flush());
      }),
    );
  }

  outbox(name: TabName): Promise<OutboxState> {
    return this.#pages.get(name)!.evaluate(() => tab.outbox());
  }

  get failures(): readonly string[] {
    return this.#failures;
  }

  /** Compares the topic with the acknowledged records. Returns the number of records and the violations. */
  async check(): Promise<{ readonly arrived: number; readonly violations: readonly string[] }> {
    const cluster = this.#parts.brokers.connect();
    const violations: string[] = [];
    const seen = new Map<string, number>();
    const latest = new Map<string, number>();
    let arrived = 0;
    try {
      const records = readTopic(cluster, {
        topic: TOPIC,
        from: { at: 'earliest' },
        until: { at: 'latest' },
      });
      for await (const some of records)
        for (const { value } of some) {
          arrived += 1;
          const [run = '', digits = ''] = (JSON.parse(utf8Decode(value!)) as string).split(':');
          const n = Number(digits);
          const expected = seen.get(run) ?? 0;
          if (n !== expected) violations.push(`${run}:${n} instead of ${run}:${expected}`);
          seen.set(run, n + 1);
          const [name, number] = [run.slice(0, 1), Number(run.slice(1))];
          if ((latest.get(name) ?? 0) > number)
            violations.push(`${run}:${n} after a record of a later run`);
          latest.set(name, number);
        }
    } finally {
      cluster.close();
    }
    for (const [run, count] of this.#acknowledged)
      if ((seen.get(run) ?? 0) < count)
        violations.push(`${run}: ${count} acknowledged, ${seen.get(run) ?? 0} arrived`);
    return { arrived, violations: violations.slice(0, 20) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { folder, profile, proxies, brokers, site } = this.#parts;
    await this.killBrowser();
    await brokers[Symbol.asyncDispose]();
    for (const part of [...proxies, site, folder, profile]) await part[Symbol.asyncDispose]();
  }

  async #unlessKilled(work: readonly Promise<void>[]): Promise<void> {
    const browser = this.#browser;
    try {
      await Promise.all(work);
    } catch (error) {
      if (this.#browser === browser) throw error;
    }
  }

  async #createTopic(): Promise<void> {
    const cluster = this.#parts.brokers.connect();
    const admin = new Admin(cluster);
    await admin.createTopic({
      name: TOPIC,
      partitions: 2,
      replicationFactor: 3,
      // The test moves the clocks by hours and days. Retention must not delete the records.
      configs: { 'retention.ms': '-1' },
    });
    await until(async () => (await admin.describeTopic(TOPIC)).partitions.length === 2);
    cluster.close();
  }
}
