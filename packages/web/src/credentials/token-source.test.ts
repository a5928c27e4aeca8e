/**
 * Tests `TokenSource`, which supplies the login tokens for a web page's connections to brokers. The tests check when
 * connections share a token, and when a new token is requested.
 */
import { AuthenticationFailed } from '@odradek/client';
import { ManualClock } from '@odradek/ports/testing';
import { describe, expect, it } from 'vitest';
import { remainingMs } from './token-lifetime.ts';
import { TokenSource } from './token-source.ts';

const LIFETIME_S = 600;
const HOUR_MS = 3_600_000;

/** A clock whose wall time can move alone, as when a machine has slept or a user has changed the time. */
class TwoClocks extends ManualClock {
  aheadMs = 0;
  override wallTimeMs(): number {
    return super.wallTimeMs() + this.aheadMs;
  }
}

const jwt = (claims: object): string => `e30.${btoa(JSON.stringify(claims))}.signature`;

const setUp = (answer?: () => Promise<string>) => {
  const clock = new TwoClocks();
  let asked = 0;
  const issue = async (): Promise<string> => {
    const iat = clock.wallTimeMs() / 1000;
    return jwt({ iat, exp: iat + LIFETIME_S, n: asked });
  };
  const source = new TokenSource(clock, () => {
    asked += 1;
    return (answer ?? issue)();
  });
  return { clock, source, asked: () => asked };
};

describe('the tokens of a page', () => {
  it('are shared by connections that open at the same time, and for half of their lifetime', async () => {
    const { clock, source, asked } = setUp();
    const [one, other] = await Promise.all([source.token(), source.token()]);
    expect(one).toBe(other);
    clock.advance((LIFETIME_S * 1000) / 2 - 1);
    expect(await source.token()).toBe(one);
    clock.advance(1);
    expect(await source.token()).not.toBe(one);
    expect(asked()).toBe(2);
  });

  it.each([
    ['only the wall clock', 8 * HOUR_MS, 0],
    ['both clocks', 0, 8 * HOUR_MS],
    ['both clocks, and the time was set back', -9 * HOUR_MS, 8 * HOUR_MS],
  ])('are replaced after a night in which %s went on', async (_, wallMs, bothMs) => {
    const { clock, source } = setUp();
    const earlier = await source.token();
    clock.aheadMs += wallMs;
    clock.suspend(bothMs);
    expect(await source.token()).not.toBe(earlier);
  });

  it('are replaced when the broker has rejected one', async () => {
    const { source } = setUp();
    const rejected = await source.token();
    source.discard();
    expect(await source.token()).not.toBe(rejected);
  });

  it('are not shared if they have no expiry time', async () => {
    const { source, asked } = setUp(async () => 'opaque');
    await source.token();
    await source.token();
    expect(asked()).toBe(2);
  });

  it('can be missing for a while: the error is retriable, and the next call asks again', async () => {
    const answers = [Promise.reject(new TypeError('Failed to fetch')), Promise.resolve('t')];
    const { source } = setUp(() => answers.shift()!);
    await expect(source.token()).rejects.toMatchObject({
      name: 'ConnectionLost',
      retriable: true,
      message: 'the function `credentials` has failed: Failed to fetch',
    });
    expect(await source.token()).toBe('t');
  });

  it('are waited for at most 30 seconds', async () => {
    const { clock, source } = setUp(() => new Promise(() => {}));
    const token = source.token();
    clock.advance(30_000);
    await expect(token).rejects.toThrow('no token for 30 s');
    expect(clock.pendingTimers).toBe(0);
  });

  it('can be denied by the application', async () => {
    const denied = new AuthenticationFailed('you are signed out');
    await expect(setUp(() => Promise.reject(denied)).source.token()).rejects.toBe(denied);
    await expect(setUp(async () => '').source.token()).rejects.toBeInstanceOf(AuthenticationFailed);
    // An error that comes from another thread has lost its class.
    const copy = Object.assign(new Error('you are signed out'), { name: 'AuthenticationFailed' });
    await expect(setUp(() => Promise.reject(copy)).source.token()).rejects.toBeInstanceOf(
      AuthenticationFailed,
    );
  });
});

it.each([
  ['the time until its end', { exp: 1060 }, 60_000],
  ['no more than its whole lifetime, if this clock is behind', { iat: 2000, exp: 2060 }, 60_000],
  ['the rest, if it is not new', { iat: 700, exp: 1010 }, 10_000],
  ['undefined, if it has no expiry time', { sub: 'x' }, undefined],
])('the remaining lifetime of a token is %s', (_, claims, expected) => {
  expect(remainingMs(jwt(claims), 1_000_000)).toBe(expected);
});

it.each(['', 'opaque', 'a.b.c', `a.${btoa('null')}.c`])('token %j has no known end', (token) => {
  expect(remainingMs(token, 0)).toBeUndefined();
});
