import type { VerifyToken } from '@odradek/ports';
import { describe, expect, it } from 'vitest';
import { checkOauth } from './oauthbearer.ts';

const verify: VerifyToken = async (token) => {
  const claims = tokens[token];
  if (claims === undefined) throw new Error('signature verification failed');
  return claims;
};
const tokens: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
  good: { sub: 'alice', exp: 1000, scope: 'read write' },
  'a.b-c_d': { sub: 'bob', exp: 2000.5, scope: ['read'] },
  nameless: { exp: 1000 },
  empty: { sub: '', exp: 1000 },
  endless: { sub: 'alice' },
  scope: { sub: 'alice', exp: 1000, scope: 3 },
};
const check = (message: string) =>
  checkOauth(new TextEncoder().encode(message), {
    verify,
    subjectClaim: 'sub',
    scopeClaim: 'scope',
  });

describe('the mechanism OAUTHBEARER', () => {
  it.each([
    ['n,,\u0001auth=Bearer good\u0001\u0001', 'alice', 1_000_000],
    ['n,a=alice,\u0001auth=bearer good\u0001\u0001', 'alice', 1_000_000],
    ['n,,\u0001traceId=1 2\u0001auth=Bearer a.b-c_d\u0001\u0001', 'bob', 2_000_500],
  ])('accepts %j', async (message, user, expiresAtMs) => {
    expect(await check(message)).toMatchObject({ kind: 'authenticated', user, expiresAtMs });
  });

  it.each([
    ['', /malformed/],
    ['good', /malformed/],
    ['n,,\u0001auth=Basic good\u0001\u0001', /malformed/],
    ['n,,\u0001auth=Bearer good\u0001', /malformed/],
    ['n,a=bob,\u0001auth=Bearer good\u0001\u0001', /another user/],
    ['n,,\u0001auth=Bearer bad\u0001\u0001', /signature verification failed/],
    ['n,,\u0001auth=Bearer nameless\u0001\u0001', /claim "sub"/],
    ['n,,\u0001auth=Bearer empty\u0001\u0001', /claim "sub"/],
    ['n,,\u0001auth=Bearer endless\u0001\u0001', /no expiry time/],
    ['n,,\u0001auth=Bearer scope\u0001\u0001', /claim "scope"/],
  ])('rejects %j', async (message, reason) => {
    const step = await check(message);
    expect(step).toMatchObject({ kind: 'failed', reason: expect.stringMatching(reason) as string });
  });
});
