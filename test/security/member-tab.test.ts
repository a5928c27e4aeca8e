/**
 * Tests how a broker in a browser tab joins a cluster that uses TLS. The other brokers of the cluster identify
 * themselves with certificates. A tab has no certificate, so it sends a token that identifies the tab's user. This
 * token decides whether the tab may join.
 */
import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect, type Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { SignJWT, exportJWK, generateKeyPair, type CryptoKey } from 'jose';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { JoinOptions, MemberApp } from '../page/member-app.ts';
import { serveSite, type ServedSite } from '../page/page.ts';
import { createAuthority, type TestAuthority } from '../support/certificates.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientContext } from '../support/patient-context.ts';
import { freePort } from '../support/free-port.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { replicaBytes } from '../support/replica-files.ts';
import { run } from '../support/run.ts';
import { until } from '../support/until.ts';

declare const app: MemberApp;

const TAB = 4;
const TOKEN_S = 6;
const log = logRecorder();

let authority: TestAuthority;
let site: ServedSite;
const browser = sharedChromium();
let key: CryptoKey;
let voters: string;
let ports: readonly number[];
let brokers: readonly InProcessBroker[] = [];
let bus: Bus;

const sign = (user: string, lifetimeS = TOKEN_S): Promise<string> => {
  const nowS = Math.floor(Date.now() / 1000);
  return new SignJWT({ sub: user, aud: 'odradek' })
    .setProtectedHeader({ alg: 'ES256', kid: '1' })
    .setIssuedAt(nowS)
    .setExpirationTime(nowS + lifetimeS)
    .sign(key);
};

const open = async (newToken: () => Promise<string>): Promise<Page> => {
  // The browser does not know the certificate authority of the test.
  const context = await patientContext(browser, { ignoreHTTPSErrors: true });
  const page = await context.newPage();
  await page.exposeFunction('newToken', newToken);
  await page.goto(site.origin);
  await page.waitForFunction(() => 'app' in globalThis);
  return page;
};

const joinCluster = (page: Page, options: JoinOptions): Promise<void> =>
  page.evaluate(([nodeId, to, more]) => app.join(nodeId, to, {}, { secure: true, ...more }), [
    TAB,
    voters,
    options,
  ] as const);

const inSync = async (): Promise<string> => {
  const { partitions } = await bus.admin.describeTopic('notes');
  return partitions[0]!.isrNodes.toSorted().join();
};

const refusals = () =>
  log.lines.filter(({ message }) => message === 'access denied').map(({ fields }) => fields);

describe('a broker in a tab, in a cluster with TLS', () => {
  beforeAll(async () => {
    authority = await createAuthority();
    const { store } = await authority.issue('broker', '/O=Example/CN=broker');
    const { publicKey, privateKey } = await generateKeyPair('ES256');
    key = privateKey;
    const jwks = join(authority.folder, 'jwks.json');
    const keys = [{ ...(await exportJWK(publicKey)), kid: '1' }];
    await writeFile(jwks, JSON.stringify({ keys }));
    site = await serveSite('./member-application.ts');
    ports = [await freePort(), await freePort(), await freePort()];
    voters = ports.map((port, index) => `${index + 1}@127.0.0.1:${port}`).join();
    brokers = await Promise.all(
      ports.map((port, index) =>
        startInProcess({
          logger: log,
          config: {
            'node.id': String(index + 1),
            'controller.quorum.voters': voters,
            listeners: `PLAINTEXT://127.0.0.1:0,SASL_WSS://127.0.0.1:${port}`,
            'ssl.keystore.type': 'PEM',
            'ssl.keystore.location': store,
            'ssl.truststore.type': 'PEM',
            'ssl.truststore.location': authority.certificate,
            'sasl.enabled.mechanisms': 'OAUTHBEARER',
            'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(jwks).href,
            'sasl.oauthbearer.expected.audience': 'odradek',
            'odradek.peer.allowed.origins': site.origin,
            'super.users': 'User:ANONYMOUS;User:carol',
          },
        }),
      ),
    );
    bus = await connect({ host: createClientHost(), brokers: brokers[0]!.bootstrap });
  });
  afterAll(async () => {
    await browser.close();
    await bus?.close();
    await Promise.all(brokers.map((it) => it.dispose()));
    await site?.[Symbol.asyncDispose]();
    await authority?.[Symbol.asyncDispose]();
  });

  it('replicates a topic with a valid token, and returns with a new token when the first has expired', async () => {
    let asked = 0;
    const page = await open(() => ((asked += 1), sign('carol')));
    await joinCluster(page, { hasTokens: true });
    await bus.admin.createTopic({ name: 'notes', assignments: [[1, 2, TAB]] });
    await expect.poll(inSync).toBe(`1,2,${TAB}`);
    await bus.send('notes', { value: 'with the first token' });

    const hasEnded = () =>
      log.lines.some(({ fields }) =>
        String(fields['reason']).includes('token of node 4 has ended'),
      );
    await until(hasEnded);
    await expect.poll(inSync).toBe(`1,2,${TAB}`);
    await bus.send('notes', { value: 'with the next token' });
    expect(asked).toBeGreaterThanOrEqual(2);

    await until(async () => {
      const bytes = replicaBytes(brokers[0]!.dataDirectory, 'notes', 0);
      const { sha256 } = await page.evaluate(() => app.replica('notes'));
      return bytes.length > 0 && sha256 === createHash('sha256').update(bytes).digest('hex');
    });
    expect(refusals()).toEqual([]);
    await page.context().close();
  });

  it('is refused without a token', async () => {
    const page = await open(() => sign('carol'));
    await expect(joinCluster(page, {})).rejects.toThrow(/pass the option `credentials`/);
    expect(refusals()).toContainEqual(
      expect.objectContaining({ host: '127.0.0.1', reason: 'the page has sent no token' }),
    );
    await page.context().close();
  });

  it('is refused with the token of a user who may not join', async () => {
    const page = await open(() => sign('bob'));
    await expect(joinCluster(page, { hasTokens: true })).rejects.toThrow(
      /User:bob needs the right CLUSTER_ACTION on CLUSTER kafka-cluster/,
    );
    expect(refusals()).toContainEqual(
      expect.objectContaining({ principal: 'User:bob', operation: 'CLUSTER_ACTION' }),
    );
    await page.context().close();
  });

  it('reports why the page has no token', async () => {
    const page = await open(() => Promise.reject(new Error('nobody is signed in')));
    await expect(joinCluster(page, { hasTokens: true })).rejects.toThrow(/nobody is signed in/);
    await page.context().close();
  });

  it('is the only member without a certificate: programs and pages of other origins are refused', async () => {
    const upgrade = async (...more: readonly string[]): Promise<string> => {
      const headers = [
        ...['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13'],
        ...['Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==', ...more],
      ];
      const { stdout } = await run('curl', [
        ...['-s', '-i', '--http1.1', '--max-time', '2', '--cacert', authority.certificate],
        ...headers.flatMap((it) => ['-H', it]),
        `https://127.0.0.1:${ports[0]}/peer`,
      ]);
      return stdout.toString();
    };
    expect(await upgrade()).toMatch(/403 Forbidden[^]*the client has sent no certificate/);
    expect(await upgrade('Origin: https://other.example')).toMatch(
      /403 Forbidden[^]*not one of the allowed origins/,
    );
  });
});
