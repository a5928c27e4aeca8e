import { ManualClock } from '@odradek/ports/testing';
import { ApiKey, ErrorCode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { formatPrincipal } from '../../../security/principal.ts';
import { plainExchange } from './plain.ts';
import { SaslSession } from './sasl-session.ts';
import type { SaslListener, SaslReply } from '../../../security/logins.ts';

const { NONE, ILLEGAL_SASL_STATE, UNSUPPORTED_SASL_MECHANISM, SASL_AUTHENTICATION_FAILED } =
  ErrorCode;
const DELAY_MS = 100;
const users = new Map([
  ['alice', 'a'],
  ['bob', 'b'],
  ['ANONYMOUS', 'x'],
]);
const ALICE = '\0alice\0a';

const open = (sessionMsMax = 0) => {
  const clock = new ManualClock();
  const begin = () => plainExchange(users);
  const listener: SaslListener = {
    mechanisms: new Map([
      ['PLAIN', { begin, sessionMsMax }],
      ['OTHER', { begin, sessionMsMax }],
    ]),
    requestBytesMax: 1000,
    failureDelayMs: DELAY_MS,
  };
  const principals: string[] = [];
  const session = new SaslSession({
    listener,
    clock,
    onAuthenticated: (principal) => void principals.push(formatPrincipal(principal)),
  });
  const settle = async (reply: Promise<SaslReply> | undefined) => {
    let done: SaslReply | undefined;
    void reply?.then((it) => (done = it));
    for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
    const isImmediate = done !== undefined;
    clock.advance(DELAY_MS);
    const { body, failure } = (await reply) ?? { body: undefined, failure: undefined };
    return { ...(body as object), isImmediate, hasFailed: failure !== undefined };
  };
  return {
    clock,
    session,
    principals,
    handshake: (mechanism = 'PLAIN', version = 1) =>
      settle(session.answer(ApiKey.SaslHandshake, version, { mechanism })),
    login: (text: string) =>
      settle(
        session.answer(ApiKey.SaslAuthenticate, 2, { authBytes: new TextEncoder().encode(text) }),
      ),
  };
};

describe('the authentication of a connection', () => {
  it('allows other requests when it has succeeded', async () => {
    const { session, principals, handshake, login } = open();
    expect(session.refusalOf(ApiKey.ApiVersions)).toBeUndefined();
    expect(session.refusalOf(ApiKey.Metadata)).toMatch(/requires SASL/);
    expect(await handshake()).toMatchObject({ errorCode: NONE, mechanisms: ['PLAIN', 'OTHER'] });
    expect(await login(ALICE)).toMatchObject({ errorCode: NONE, sessionLifetimeMs: 0 });
    expect(principals).toEqual(['User:alice']);
    expect(session.refusalOf(ApiKey.Metadata)).toBeUndefined();
    // A session without a time limit cannot be authenticated again.
    expect(session.answer(ApiKey.SaslHandshake, 1, { mechanism: 'PLAIN' })).toBeUndefined();
  });

  it('reports each failed login after the same delay, and then ends', async () => {
    for (const text of ['\0alice\0x', '\0nobody\0a', '\0ANONYMOUS\0x', 'x']) {
      const { principals, handshake, login } = open();
      await handshake();
      const failure = {
        errorCode: SASL_AUTHENTICATION_FAILED,
        isImmediate: false,
        hasFailed: true,
      };
      expect(await login(text)).toMatchObject(failure);
      expect(principals).toEqual([]);
    }
    expect(await open().handshake('GSSAPI')).toMatchObject({
      errorCode: UNSUPPORTED_SASL_MECHANISM,
      isImmediate: false,
      hasFailed: true,
    });
  });

  it('ends when the requests come in the wrong order', async () => {
    const wrong = { errorCode: ILLEGAL_SASL_STATE, hasFailed: true };
    expect(await open().login(ALICE)).toMatchObject(wrong);
    const { handshake } = open();
    await handshake();
    expect(await handshake()).toMatchObject(wrong);
  });

  it('ends when the client sends many requests without a login', () => {
    const { session } = open();
    const answers = Array.from({ length: 21 }, () => session.refusalOf(ApiKey.ApiVersions));
    expect(answers.slice(0, 20)).toEqual(Array(20).fill(undefined));
    expect(answers[20]).toMatch(/too many requests/);
  });

  it('takes tokens without a request header after a handshake of version 0', async () => {
    const { session, principals, handshake } = open();
    expect(session.expectsRawToken).toBe(false);
    await handshake('PLAIN', 0);
    expect(session.expectsRawToken).toBe(true);
    const reply = await session.answerRawToken(new TextEncoder().encode(ALICE));
    expect(reply).toEqual({ token: new Uint8Array(0), failure: undefined });
    expect([principals, session.expectsRawToken]).toEqual([['User:alice'], false]);
  });
});

describe('a session with a limit', () => {
  const begin = async () => {
    const opened = open(10_000);
    await opened.handshake();
    expect(await opened.login(ALICE)).toMatchObject({ sessionLifetimeMs: 10_000 });
    return opened;
  };

  it('ends unless the client authenticates again', async () => {
    const { clock, session, principals, handshake, login } = await begin();
    clock.advance(9_000);
    await handshake();
    expect(await login(ALICE)).toMatchObject({ errorCode: NONE, sessionLifetimeMs: 10_000 });
    clock.advance(9_000);
    expect(session.refusalOf(ApiKey.Metadata)).toBeUndefined();
    clock.advance(1_000);
    expect(session.refusalOf(ApiKey.Metadata)).toMatch(/session has ended/);
    expect(session.refusalOf(ApiKey.SaslHandshake)).toBeUndefined();
    await handshake();
    await login(ALICE);
    expect(session.refusalOf(ApiKey.Metadata)).toBeUndefined();
    expect(principals).toEqual(['User:alice']);
  });

  it('cannot continue as another user, with another mechanism or without headers', async () => {
    const one = await begin();
    one.clock.advance(2_000);
    await one.handshake();
    expect(await one.login('\0bob\0b')).toMatchObject({
      errorCode: SASL_AUTHENTICATION_FAILED,
      hasFailed: true,
    });
    const two = await begin();
    two.clock.advance(2_000);
    expect(await two.handshake('OTHER')).toMatchObject({ errorCode: UNSUPPORTED_SASL_MECHANISM });
    const three = await begin();
    three.clock.advance(2_000);
    expect(await three.handshake('PLAIN', 0)).toMatchObject({ errorCode: ILLEGAL_SASL_STATE });
  });

  it('cannot be renewed in its first second', async () => {
    const { session } = await begin();
    expect(session.answer(ApiKey.SaslHandshake, 1, { mechanism: 'PLAIN' })).toBeUndefined();
  });
});
