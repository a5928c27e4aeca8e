import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseBrokerConfig } from '@odradek/broker';
import { SignJWT, exportJWK, generateKeyPair, type CryptoKey, type JWTPayload } from 'jose';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { createTokenVerifier } from './token-verifier.ts';

const CHECKS = { audiences: ['odradek'], issuer: 'https://id.example.com', clockSkewSeconds: 30 };
const nowSeconds = Math.floor(Date.now() / 1000);

let folder: string;
let jwksUrl: string;
let keys: Readonly<Record<'RS256' | 'ES256' | 'stranger', CryptoKey>>;
let jwks: string;

beforeAll(async () => {
  const [rsa, ec, stranger] = await Promise.all([
    generateKeyPair('RS256'),
    generateKeyPair('ES256'),
    generateKeyPair('ES256'),
  ]);
  keys = { RS256: rsa.privateKey, ES256: ec.privateKey, stranger: stranger.privateKey };
  jwks = JSON.stringify({
    keys: [
      { ...(await exportJWK(rsa.publicKey)), kid: 'RS256', alg: 'RS256' },
      { ...(await exportJWK(ec.publicKey)), kid: 'ES256', alg: 'ES256' },
    ],
  });
  folder = await mkdtemp(join(tmpdir(), 'odradek-jwks-'));
  const file = join(folder, 'jwks.json');
  await writeFile(file, jwks);
  jwksUrl = pathToFileURL(file).href;
});
afterAll(() => rm(folder, { recursive: true }));

const tokenOf = (
  alg: 'RS256' | 'ES256',
  changes: JWTPayload = {},
  key: keyof typeof keys = alg,
): Promise<string> =>
  new SignJWT({
    sub: 'alice',
    aud: 'odradek',
    iss: CHECKS.issuer,
    exp: nowSeconds + 60,
    ...changes,
  })
    .setProtectedHeader({ alg, kid: alg })
    .sign(keys[key]);

describe('a signed token', () => {
  it.each(['RS256', 'ES256'] as const)('with the signature %s is accepted', async (alg) => {
    const verify = createTokenVerifier({ jwksUrl, ...CHECKS });
    expect(await verify(await tokenOf(alg))).toMatchObject({ sub: 'alice' });
    // The clock of the issuer may be wrong by half a minute.
    expect(await verify(await tokenOf(alg, { exp: nowSeconds - 10 }))).toMatchObject({});
  });

  it.each<[string, () => Promise<string>, RegExp]>([
    ['another audience', () => tokenOf('ES256', { aud: 'x' }), /"aud"/],
    ['another issuer', () => tokenOf('ES256', { iss: 'x' }), /"iss"/],
    ['an end in the past', () => tokenOf('ES256', { exp: nowSeconds - 90 }), /"exp"/],
    ['no end', () => tokenOf('ES256', { exp: undefined as never }), /"exp"/],
    ['the signature of a stranger', () => tokenOf('ES256', {}, 'stranger'), /signature/],
    [
      'a shared key',
      () =>
        new SignJWT({ sub: 'alice', exp: nowSeconds + 60 })
          .setProtectedHeader({ alg: 'HS256', kid: 'RS256' })
          .sign(new TextEncoder().encode(jwks)),
      /"alg"/,
    ],
    ['nothing in it', async () => 'a.b.c', /Invalid|invalid/],
  ])('with %s is rejected', async (_, token, reason) => {
    const verify = createTokenVerifier({ jwksUrl, ...CHECKS });
    await expect(verify(await token())).rejects.toThrow(reason);
  });

  it('is checked with keys from a server', async () => {
    let requests = 0;
    const server = createServer((_, response) => {
      requests += 1;
      response.setHeader('content-type', 'application/json').end(jwks);
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as AddressInfo;
    const verify = createTokenVerifier({ jwksUrl: `http://127.0.0.1:${port}/keys`, ...CHECKS });
    for (const alg of ['RS256', 'ES256', 'RS256'] as const)
      expect(await verify(await tokenOf(alg))).toMatchObject({ sub: 'alice' });
    expect(requests).toBe(1);
    server.close();
  });

  it('is rejected while the file with the keys is missing', async () => {
    const later = join(folder, 'later.json');
    const verify = createTokenVerifier({ jwksUrl: pathToFileURL(later).href, ...CHECKS });
    await expect(verify(await tokenOf('ES256'))).rejects.toThrow('ENOENT');
    await writeFile(later, jwks);
    expect(await verify(await tokenOf('ES256'))).toMatchObject({ sub: 'alice' });
  });
});

describe('the algorithm', () => {
  const ALGORITHMS = ['RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES384', 'ES512', 'EdDSA'];
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const pairOf = (alg: string): { publicKey: KeyObject; privateKey: KeyObject } =>
    alg === 'EdDSA'
      ? generateKeyPairSync('ed25519')
      : alg.startsWith('ES')
        ? generateKeyPairSync('ec', { namedCurve: alg === 'ES384' ? 'P-384' : 'P-521' })
        : rsa;

  it.each(ALGORITHMS)('%s is accepted, also if the token names no key', async (alg) => {
    const { publicKey, privateKey } = pairOf(alg);
    const file = join(folder, `${alg}.json`);
    const all = [...JSON.parse(jwks).keys, publicKey.export({ format: 'jwk' })];
    await writeFile(file, JSON.stringify({ keys: all.map((it) => ({ ...it, alg: undefined })) }));
    const verify = createTokenVerifier({ ...CHECKS, jwksUrl: pathToFileURL(file).href });
    const token = await new SignJWT({ aud: 'odradek', iss: CHECKS.issuer, exp: nowSeconds + 600 })
      .setProtectedHeader({ alg })
      .sign(privateKey);
    expect(await verify(token)).toMatchObject({ aud: 'odradek' });
  });
});

describe('a listener that expects no audience', () => {
  it('accepts only tokens without one', async () => {
    const verify = createTokenVerifier({ jwksUrl, ...CHECKS, audiences: [] });
    expect(await verify(await tokenOf('ES256', { aud: undefined as never }))).toMatchObject({
      sub: 'alice',
    });
    for (const aud of ['other', ['other'], ''])
      await expect(verify(await tokenOf('ES256', { aud }))).rejects.toThrow('expected.audience');
  });

  it('is reported at the start', () => {
    const entries = Object.entries({
      listeners: 'SASL_PLAINTEXT://:1',
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': jwksUrl,
    }).map(([key, value]) => ({ key, value, origin: 'test' }));
    expect(parseBrokerConfig(entries).problems).toMatchObject([
      { severity: 'warning', key: 'sasl.oauthbearer.expected.audience' },
    ]);
  });
});

describe('the keys', () => {
  const onlyRsa = (): string => JSON.stringify({ keys: JSON.parse(jwks).keys.slice(0, 1) });

  const startProvider = async () => {
    const provider = { status: 200, body: jwks, paths: [] as string[], nowMs: 0 };
    const server = createServer((request, response) => {
      provider.paths.push(request.url!);
      response.writeHead(provider.status, { location: '/elsewhere' }).end(provider.body);
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close());
    const problems: string[] = [];
    const verify = createTokenVerifier(
      {
        ...CHECKS,
        jwksUrl: `http://127.0.0.1:${(server.address() as AddressInfo).port}/keys`,
        onProblem: (message) => problems.push(message),
      },
      () => provider.nowMs,
    );
    return { provider, verify, problems };
  };

  it('of a file end a second after their removal', async () => {
    const file = join(folder, 'changing.json');
    await writeFile(file, jwks);
    let nowMs = 0;
    const verify = createTokenVerifier(
      { ...CHECKS, jwksUrl: pathToFileURL(file).href },
      () => nowMs,
    );
    await verify(await tokenOf('ES256'));
    await writeFile(file, onlyRsa());
    nowMs = 1_000;
    await expect(verify(await tokenOf('ES256'))).rejects.toThrow('no applicable key');
    await verify(await tokenOf('RS256'));
    await rm(file);
    nowMs = 2_000;
    await expect(verify(await tokenOf('RS256'))).rejects.toThrow('ENOENT');
  });

  it('of a server end a minute after their removal, also for open sessions', async () => {
    const { provider, verify } = await startProvider();
    const sessions: (() => boolean)[] = [];
    for (const alg of ['ES256', 'RS256'] as const)
      await verify(await tokenOf(alg), (isRemoved) => sessions.push(isRemoved));
    provider.body = onlyRsa();
    provider.nowMs = 60_000;
    await expect.poll(() => sessions.map((it) => it())).toEqual([true, false]);
    await expect(verify(await tokenOf('ES256'))).rejects.toThrow('no applicable key');
    expect(provider.paths).toHaveLength(2);
  });

  it('outlast an outage of ten minutes, which is reported once and causes few requests', async () => {
    const { provider, verify, problems } = await startProvider();
    const token = await tokenOf('ES256');
    let isRemoved = (): boolean => true;
    await verify(token, (it) => (isRemoved = it));
    provider.status = 503;
    for (const nowMs of [60_000, 60_001, 599_999]) {
      provider.nowMs = nowMs;
      await verify(token);
    }
    provider.nowMs = 600_000;
    await expect(verify(token)).rejects.toThrow('answered 503');
    expect(isRemoved()).toBe(false);
    expect(provider.paths).toHaveLength(3);
    expect(problems).toEqual([expect.stringContaining('answered 503')]);
  });

  it.each([
    ['a redirect', { status: 302 }, 'answered 302'],
    ['a huge answer', { body: ' '.repeat(2 ** 21) }, 'more than'],
  ])('are not taken from %s', async (_, answer, reason) => {
    const { provider, verify } = await startProvider();
    Object.assign(provider, answer);
    await expect(verify(await tokenOf('ES256'))).rejects.toThrow(reason);
    expect(provider.paths).toEqual(['/keys']);
  });
});
