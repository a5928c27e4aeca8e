/**
 * Tests that a page loaded over https can reach a broker. Browsers do not let such a page open unencrypted WebSockets,
 * so the test puts a TLS proxy in front of the broker. The broker advertises the proxy's address. The same proxy also
 * serves the page. docs/reference/browser.md describes this configuration for nginx.
 */
import { expect, it } from 'vitest';
import { controlBrokers } from '../support/broker-control-node.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientContext } from '../support/patient-context.ts';
import { startHttpsProxy } from '../support/https-proxy.ts';
import { until } from '../support/until.ts';
import { serveSite } from './page.ts';

const code = `
  import { openBus } from '@odradek/web/bus';
  const received = [];
  globalThis.tab = {
    async open(upstream) {
      globalThis.bus = await openBus({ name: 'shop', upstream, mirror: ['orders'] });
      (async () => {
        for await (const { value } of bus.consume('orders', { from: 'earliest' })) received.push(value);
      })();
    },
    async publish(value) {
      return (await (await bus.publish('orders', { value })).settled()).state;
    },
    received: () => received,
  };
`;

interface Tab {
  open(upstream: string): Promise<void>;
  publish(value: string): Promise<string>;
  received(): readonly string[];
}
declare const tab: Tab;

it('a page over https reaches a broker behind a proxy, and reconnects when the proxy has closed the connections', async () => {
  await using site = await serveSite({ code });
  const { hostname, port } = new URL(site.origin);
  await using proxy = await startHttpsProxy({ host: hostname, port: Number(port) });
  await using brokers = controlBrokers({
    'advertised.listeners': `WS://localhost:${proxy.port}`,
    'odradek.websocket.allowed.origins': proxy.origin,
  });
  proxy.broker = (await brokers.start()).webSocket;
  const browser = sharedChromium();
  try {
    for (const upstream of [`wss://localhost:${proxy.port}`, `localhost:${proxy.port}`]) {
      // The certificate is self-signed.
      const context = await patientContext(browser, { ignoreHTTPSErrors: true });
      const page = await context.newPage();
      await page.goto(proxy.origin);
      await page.waitForFunction(() => 'tab' in globalThis);
      await page.evaluate((address) => tab.open(address), upstream);
      expect(await page.evaluate(() => tab.publish('two books'))).toBe('sent');
      proxy.cutWebSockets();
      expect(await page.evaluate(() => tab.publish('a third one'))).toBe('sent');
      const received = () => page.evaluate(() => tab.received());
      await until(async () => (await received()).at(-1) === 'a third one');
      await context.close();
    }
  } finally {
    await browser.close();
  }
});
