/**
 * Tests web pages that log in to a broker with tokens, over WebSocket with TLS. A page gets its tokens from the web
 * application's own server.
 */
import { spawn } from 'node:child_process';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { SignJWT, exportJWK, generateKeyPair, type CryptoKey } from 'jose';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { serveSite, type ServedSite } from '../page/page.ts';
import { createAuthority, type TestAuthority } from '../support/certificates.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientContext } from '../support/patient-context.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { freePort } from '../support/free-port.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { until } from '../support/until.ts';

/** The page gets its tokens from the test. A real page would get them from its server. */
const code = `
  import { connect } from '../../packages/web/src/entries/index.ts';
  import { connect as openClient } from '@odradek/client';
  import { startBroker } from '@odradek/web/broker';
  import { openBus } from '@odradek/web/bus';
  globalThis.tab = {
    async connect(brokers) {
      globalThis.bus = await connect({ brokers, credentials: () => newToken() });
    },
    send: async (value) => (await bus.send('orders', { value })).topic,
    status: () => bus.status.getSnapshot(),
    /** Simulates a laptop that sleeps: no timer fires, and the broker receives nothing. */
    sleep(forMs) {
      for (const endMs = Date.now() + forMs; Date.now() < endMs;);
    },
    async open(upstream) {
      const credentials = () => newToken();
      globalThis.bus = await openBus({ name: 'shop', upstream, credentials, mirror: ['orders'] });
    },
    async start(upstream) {
      const mirror = { topics: ['orders'], upstream };
      const broker = await startBroker({ name: 'copy', mirror, credentials: () => newToken() });
      globalThis.bus = await openClient({ host: broker.clientHost, brokers: broker.bootstrap });
    },
    publish: async (value) => void (await bus.publish('orders', { value })),
    outbox: () => bus.getSnapshot().outbox,
    mirror: () => bus.getSnapshot().mirror,
    async read(count) {
      const values = [];
      for await (const { value } of bus.consume('orders', { from: 'earliest' }))
        if (values.push(value) >= count) return values;
    },
  };
`;

interface Tab {
  connect(brokers: string): Promise<void>;
  send(value: string): Promise<string>;
  status(): { readonly connection: string; readonly lastError?: string };
  sleep(forMs: number): void;
  open(upstream: string): Promise<void>;
  start(upstream: string): Promise<void>;
  publish(value: string): Promise<void>;
  outbox(): { readonly pending: number; readonly sent: number; readonly unauthenticated?: string };
  mirror(): { readonly state: string; readonly reason?: string } | undefined;
  read(count: number): Promise<readonly string[]>;
}
declare const tab: Tab;

let authority: TestAuthority;
let broker: InProcessBroker;
let site: ServedSite;
const browser = sharedChromium();
let key: CryptoKey;
const log = logRecorder();

/** The shortest lifetime of a valid token in these tests. */
const TOKEN_S = 4;

/** Signs a token as the application's server does. */
const sign = (lifetimeS = 60, user = 'carol'): Promise<string> => {
  const nowS = Math.floor(Date.now() / 1000);
  return new SignJWT({ sub: user, aud: 'odradek' })
    .setProtectedHeader({ alg: 'ES256', kid: '1' })
    .setIssuedAt(nowS)
    .setExpirationTime(nowS + lifetimeS)
    .sign(key);
};

const ROOT = join(import.meta.dirname, '../..');

/** The code blocks of the section "Pages" in docs/operating/security.md. */
const documented = async (): Promise<readonly [server: string, config: string, page: string]> => {
  const text = await readFile(join(ROOT, 'docs/operating/security.md'), 'utf8');
  const section = /^## Pages$([^]*?)^## /m.exec(text)![1]!;
  const [server, config, page] = [...section.matchAll(/```(?:js|properties)\n([^]*?)```/g)];
  return [server![1]!, config![1]!, page![1]!];
};

describe('a page', () => {
  beforeAll(async () => {
    authority = await createAuthority();
    const { store } = await authority.issue('server', '/CN=broker');
    const { publicKey, privateKey } = await generateKeyPair('ES256');
    key = privateKey;
    const jwks = join(authority.folder, 'jwks.json');
    const keys = [{ ...(await exportJWK(publicKey)), kid: '1' }];
    await writeFile(jwks, JSON.stringify({ keys }));
    site = await serveSite({ code });
    broker = await startInProcess({
      logger: log,
      config: {
        listeners: 'SASL_WSS://127.0.0.1:0,PLAINTEXT://127.0.0.1:0',
        'ssl.keystore.type': 'PEM',
        'ssl.keystore.location': store,
        'sasl.enabled.mechanisms': 'OAUTHBEARER',
        'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(jwks).href,
        'sasl.oauthbearer.expected.audience': 'odradek',
        'odradek.websocket.allowed.origins': site.origin,
      },
    });
    await using bus = await connect({ host: createClientHost(), brokers: broker.bootstrap });
    await bus.admin.createTopic({ name: 'orders', partitions: 1 });
  });
  afterAll(async () => {
    await browser.close();
    await broker?.dispose();
    await site?.[Symbol.asyncDispose]();
    await authority?.[Symbol.asyncDispose]();
  });

  const open = async (newToken: () => Promise<string>): Promise<Page> => {
    // The browser does not know the certificate authority of the test.
    const context = await patientContext(browser, { ignoreHTTPSErrors: true });
    const page = await context.newPage();
    await page.exposeFunction('newToken', newToken);
    await page.goto(site.origin);
    await page.waitForFunction(() => 'tab' in globalThis);
    return page;
  };
  const address = () => `wss://127.0.0.1:${broker.addresses.http!.port}`;

  it('signs in with a token over TLS', async () => {
    let asked = 0;
    const page = await open(() => ((asked += 1), sign()));
    await page.evaluate((to) => tab.connect(to), address());
    expect(await page.evaluate(() => tab.send('two books'))).toBe('orders');
    expect(asked).toBe(1);
    await page.context().close();
  });

  it('asks for a new token before the old one ends, and after it has slept', async () => {
    let asked = 0;
    const page = await open(() => ((asked += 1), sign(TOKEN_S)));
    await page.evaluate((to) => tab.connect(to), address());
    for (const endMs = Date.now() + 2 * TOKEN_S * 1000; Date.now() < endMs;)
      await page.evaluate(() => tab.send('one'));
    expect(asked).toBeGreaterThanOrEqual(2);
    expect(log.problems).not.toContain('session has ended');
    const before = asked;
    await page.evaluate((forMs) => tab.sleep(forMs), 1.5 * TOKEN_S * 1000);
    expect(await page.evaluate(() => tab.send('good morning'))).toBe('orders');
    expect(asked).toBeGreaterThan(before);
    await page.context().close();
  });

  it('replaces a token that the broker rejects, and reports it if the next one is rejected, too', async () => {
    const tokens = [await sign(-60), await sign()];
    const page = await open(async () => tokens.shift() ?? sign(-60));
    await page.evaluate((to) => tab.connect(to), address());
    expect(await page.evaluate(() => tab.send('one'))).toBe('orders');
    await page.context().close();

    const expired = await open(() => sign(-60));
    await expect(expired.evaluate((to) => tab.connect(to), address())).rejects.toThrow(
      /rejected the credentials/,
    );
    await expired.context().close();
  });

  it('shows in its status that the broker rejects the token, and continues with a valid one', async () => {
    let lifetimeS = TOKEN_S;
    const page = await open(() => sign(lifetimeS));
    await page.evaluate((to) => tab.connect(to), address());
    lifetimeS = -60;
    const send = () =>
      page.evaluate(() => tab.send('one')).catch((error: unknown) => String(error));
    await expect.poll(send).toMatch(/AuthenticationFailed.*rejected the credentials/);
    // The first failure has ended the session. The next attempt needs a new session.
    expect(await send()).toMatch(/AuthenticationFailed/);
    expect(await page.evaluate(() => tab.status())).toMatchObject({
      connection: 'unreachable',
      lastError: expect.stringContaining('rejected the credentials'),
    });
    lifetimeS = 60;
    await expect.poll(send).toBe('orders');
    expect(await page.evaluate(() => tab.status())).toMatchObject({ connection: 'connected' });
    await page.context().close();
  });

  it('uses tokens to copy topics to a broker of its own', async () => {
    await using bus = await connect({ host: createClientHost(), brokers: broker.bootstrap });
    await bus.send('orders', { value: 'to be copied' });
    const page = await open(() => sign());
    await page.evaluate((to) => tab.start(to), address());
    // The local copy of the topic exists as soon as the broker in the page has reached the server.
    await expect.poll(() => page.evaluate(() => tab.read(1)).catch(() => [])).toHaveLength(1);
    await page.context().close();
  });

  it('keeps its outbox while the server rejects the token, and continues afterwards', async () => {
    let lifetimeS = -60;
    const page = await open(() => sign(lifetimeS));
    await page.evaluate((to) => tab.open(to), address());
    await page.evaluate(() => tab.publish('from the outbox'));
    await expect
      .poll(() => page.evaluate(() => tab.outbox().unauthenticated))
      .toMatch(/rejected the credentials/);
    await expect
      .poll(() => page.evaluate(() => tab.mirror()?.reason))
      .toMatch(/rejected the credentials/);
    expect(await page.evaluate(() => tab.outbox())).toMatchObject({ pending: 1, refused: 0 });

    lifetimeS = 60;
    await expect
      .poll(() => page.evaluate(() => tab.outbox()))
      .toMatchObject({ pending: 0, sent: 1 });
    expect(await page.evaluate(() => tab.outbox().unauthenticated)).toBeUndefined();
    // The broker of the page copies the topic from the server. It runs in a worker, which gets the tokens from the
    // page.
    const { length } = await page.evaluate(() => tab.read(2));
    expect(length).toBe(2);
    await page.context().close();
  });

  it('follows the example in docs/operating/security.md: a server that issues tokens, a broker and a page', async () => {
    const [server, config, page] = await documented();
    const port = await freePort();
    // The file is inside this repository, so that the program finds the package `jose`.
    const program = join(ROOT, '.cache', `issuer-${port}.mjs`);
    await mkdir(join(ROOT, '.cache'), { recursive: true });
    await writeFile(program, server.replace('8080', String(port)));
    const own = `http://127.0.0.1:${port}`;
    await using certificates = await createAuthority();
    const { store } = await certificates.issue('server', '/CN=broker');
    const webSocketPort = await freePort();
    const pageCode = page.replace('events.example.org:9094', `127.0.0.1:${webSocketPort}`);
    const application = await serveSite({ code: `${pageCode}\nglobalThis.isSent = true;` });
    const settings = config
      .replaceAll('events.example.org:9094', `127.0.0.1:${webSocketPort}`)
      .replaceAll('127.0.0.1:9091', `127.0.0.1:${await freePort()}`)
      .replace('://:9094', `://127.0.0.1:${webSocketPort}`)
      .replace('/etc/odradek/broker.pem', store)
      .replace('https://app.example.org/jwks.json', `${own}/jwks.json`)
      .replace('https://app.example.org', application.origin);
    const started = await startInProcess({
      config: Object.fromEntries(
        settings
          .trim()
          .split('\n')
          .map((line) => line.split(/=(.*)/, 2) as [string, string]),
      ),
    });
    const issuer = spawn(process.execPath, [program], { stdio: 'inherit' });
    try {
      await until(() =>
        fetch(`${own}/jwks.json`).then(
          ({ ok }) => ok,
          () => false,
        ),
      );
      await using bus = await connect({ host: createClientHost(), brokers: started.bootstrap });
      await bus.admin.createTopic({ name: 'orders', partitions: 1 });
      const context = await patientContext(browser, { ignoreHTTPSErrors: true });
      // The page asks its own address for tokens, as in the example. Here another server issues them.
      await context.addCookies([{ name: 'session', value: '1', url: application.origin }]);
      await context.route('**/token', (route) => route.continue({ url: `${own}/token` }));
      const opened = await context.newPage();
      await opened.goto(application.origin);
      await opened.waitForFunction(() => 'isSent' in globalThis);
      for await (const { key: id, value } of bus.consume('orders', { from: 'earliest' })) {
        expect([id, value]).toEqual(['42', { total: 5 }]);
        break;
      }
    } finally {
      issuer.kill();
      await rm(program);
      await started.dispose();
      await application[Symbol.asyncDispose]();
    }
  });
});
