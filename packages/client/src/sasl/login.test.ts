/**
 * Tests that a client logs in again before its SASL session ends. The client's other requests must wait until this
 * login is complete.
 */
import { ManualClock } from '@odradek/ports/testing';
import { ErrorCode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { AuthenticationFailed } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import type { AskBroker } from './authenticate.ts';
import { Login } from './login.ts';
import type { LoginTiming } from './options.ts';

const SESSION_MS = 10_000;

const settled = async (): Promise<void> => {
  for (let turn = 0; turn < 50; turn += 1) await Promise.resolve();
};

/**
 * Creates a login at a broker that limits sessions. The broker answers the first login at once, and later logins when
 * the test calls `answer`.
 */
const setUp = async (timing: LoginTiming = {}) => {
  const clock = new ManualClock();
  const random = { uint32: () => 0, bytes: (length: number) => new Uint8Array(length) };
  const host = { clock, random } as unknown as ClientHost;
  const broker = { errorCode: ErrorCode.NONE as number, logins: 0, answer: () => {} };
  const ask = (async (api: { readonly request: { readonly info: { readonly name: string } } }) => {
    if (api.request.info.name === 'SaslHandshakeRequest') return { errorCode: 0, mechanisms: [] };
    broker.logins += 1;
    if (broker.logins > 1) await new Promise<void>((resolve) => (broker.answer = resolve));
    const { errorCode } = broker;
    return { errorCode, authBytes: new Uint8Array(0), sessionLifetimeMs: SESSION_MS };
  }) as AskBroker;
  const failures: Error[] = [];
  const login = await Login.begin(
    host,
    { mechanism: 'plain', username: 'alice', password: 'a', ...timing },
    { address: 'broker:9092', ask, fail: (error) => void failures.push(error) },
  );
  return { clock, broker, login, failures };
};

describe('a login with a limited session', () => {
  it('is renewed before the end, while other requests wait in order', async () => {
    const { clock, broker, login } = await setUp();
    clock.advance(SESSION_MS * 0.85 - 1);
    expect([broker.logins, login.isBusy]).toEqual([1, false]);
    clock.advance(1);
    await settled();
    expect([broker.logins, login.isBusy]).toEqual([2, true]);
    const sent: number[] = [];
    for (const request of [1, 2, 3]) void login.wait().then(() => sent.push(request));
    await settled();
    expect(sent).toEqual([]);
    broker.answer();
    await settled();
    expect([sent, login.isBusy]).toEqual([[1, 2, 3], false]);
    clock.advance(SESSION_MS);
    await settled();
    expect(broker.logins).toBe(3);
  });

  it.each([
    [2_000, 8_000],
    [60_000, 5_000],
  ])('is renewed %i ms before the end, but not in the first half', async (renewBeforeMs, atMs) => {
    const { clock, broker } = await setUp({ renewBeforeMs });
    clock.advance(atMs - 1);
    expect(broker.logins).toBe(1);
    clock.advance(1);
    await settled();
    expect(broker.logins).toBe(2);
  });

  it('ends the connection when the broker rejects it', async () => {
    const { clock, broker, login, failures } = await setUp();
    clock.advance(SESSION_MS);
    await settled();
    broker.errorCode = ErrorCode.SASL_AUTHENTICATION_FAILED;
    broker.answer();
    await settled();
    expect(failures).toEqual([expect.any(AuthenticationFailed)]);
    login.stop();
    expect([login.isBusy, clock.pendingTimers]).toEqual([false, 0]);
  });

  it('lets only a limited number of requests wait', async () => {
    const { clock, login } = await setUp();
    clock.advance(SESSION_MS);
    for (let count = 0; count < 1000; count += 1) void login.wait();
    await expect(login.wait()).rejects.toThrow('1000 requests wait');
  });

  it('is not renewed after the connection has ended', async () => {
    const { clock, broker, login } = await setUp();
    login.stop();
    clock.advance(SESSION_MS);
    await settled();
    expect([broker.logins, clock.pendingTimers]).toEqual([1, 0]);
  });
});
