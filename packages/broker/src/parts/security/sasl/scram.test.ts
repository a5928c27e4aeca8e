/** Tests SCRAM logins with the examples of the RFCs, with wrong passwords and with unknown users. */
import { pbkdf2Sync } from 'node:crypto';
import { createWebCryptography, deriveScramKeys } from '@odradek/ports/cryptography';
import { describe, expect, it } from 'vitest';
import type { SaslStep } from '../../../security/exchange.ts';
import { SCRAM_MECHANISMS, type ScramMechanism } from '../../../security/scram-credential.ts';
import { ScramUsers } from '../../../security/scram-users.ts';
import { ScramExchange } from './scram.ts';

const cryptography = createWebCryptography(() => crypto.subtle);
const [SHA_256] = SCRAM_MECHANISMS as [ScramMechanism];
/** RFC 5802 has examples for SHA-1 only. Kafka does not support SHA-1, so the test defines this mechanism itself. */
const SHA_1 = { name: 'SCRAM-SHA-1', hash: 'SHA-1', type: 0 } as unknown as ScramMechanism;

const EXAMPLES = [
  {
    rfc: 'RFC 5802',
    mechanism: SHA_1,
    first: 'n,,n=user,r=fyko+d2lbbFgONRv9qkxdawL',
    nonce: '3rfcNHYJY1ZVvWVs7j',
    salt: 'QSXCR+Q6sek8bf92',
    challenge: 'r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,s=QSXCR+Q6sek8bf92,i=4096',
    final: 'c=biws,r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=',
    reply: 'v=rmF9pqV8S7suAoZWja4dJRkFsKQ=',
  },
  {
    rfc: 'RFC 7677',
    mechanism: SHA_256,
    first: 'n,,n=user,r=rOprNGfwEbeRWgbNEkqO',
    nonce: '%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0',
    salt: 'W22ZaJ0SNY7soEsUEjb6gQ==',
    challenge:
      'r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096',
    final:
      'c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=',
    reply: 'v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=',
  },
];
const EXAMPLE = EXAMPLES[1]!;

const exchangeOf = async ({ mechanism, nonce, salt }: typeof EXAMPLE, password = 'pencil') => {
  const users = new ScramUsers();
  const saltBytes = Buffer.from(salt, 'base64');
  const digest = mechanism.hash.replace('-', '');
  const length = mechanism === SHA_1 ? 20 : 32;
  const salted = pbkdf2Sync(password, saltBytes, 4096, length, digest);
  const keys = await deriveScramKeys(cryptography, mechanism.hash, salted);
  users.set(mechanism.name, 'user', { ...keys, salt: saltBytes, iterations: 4096 });
  return new ScramExchange({
    mechanism,
    cryptography,
    newNonce: () => nonce,
    find: (user) => users.get(mechanism.name, user),
    decoyOf: (user) => users.decoy(cryptography, mechanism, user),
  });
};

const send = async (exchange: ScramExchange, message: string) => {
  const step: SaslStep = await exchange.next(new TextEncoder().encode(message));
  return step.kind === 'failed' ? step : { ...step, token: new TextDecoder().decode(step.token) };
};

describe('SCRAM', () => {
  it.each(EXAMPLES)('gives the answers of $rfc', async (example) => {
    const exchange = await exchangeOf(example);
    const challenge = { kind: 'challenge', token: example.challenge };
    expect(await send(exchange, example.first)).toEqual(challenge);
    const done = { kind: 'authenticated', token: example.reply, user: 'user' };
    expect(await send(exchange, example.final)).toEqual(done);
  });

  it('treats unknown users like wrong passwords', async () => {
    const wrong = await exchangeOf(EXAMPLE, 'pen');
    expect(await send(wrong, EXAMPLE.first)).toMatchObject({ kind: 'challenge' });
    const refusal = await send(wrong, EXAMPLE.final);
    expect(refusal).toMatchObject({
      kind: 'failed',
      reason: expect.stringContaining('password is wrong') as string,
    });

    const salts = [];
    for (const name of ['nobody', 'nobody', 'somebody']) {
      const exchange = await exchangeOf(EXAMPLE);
      const step = await send(exchange, EXAMPLE.first.replace('user', name));
      expect(step.kind).toBe('challenge');
      salts.push(/s=(.*),i=4096$/.exec((step as { token: string }).token)![1]!);
      expect(await send(exchange, EXAMPLE.final)).toEqual(refusal);
    }
    // The salt of a user must not change from one attempt to the next.
    expect(salts[0]).toBe(salts[1]);
    expect(salts[0]).not.toBe(salts[2]);
    expect(salts[0]).toHaveLength(EXAMPLE.salt.length);
  });

  it.each([
    'p=tls-unique,,n=user,r=abc',
    'y,,n=user,r=abc',
    'n,a=other,n=user,r=abc',
    'n,,m=must,n=user,r=abc',
    'n,,n=us=er,r=abc',
    'n,,n=user,r=abc,tokenauth=true',
    'n,,n=user',
    '',
  ])('refuses the first message %j', async (message) => {
    expect(await send(await exchangeOf(EXAMPLE), message)).toMatchObject({ kind: 'failed' });
  });

  it.each([
    ['another nonce', (text: string) => text.replace('rOpr', 'rOpq')],
    ['another channel binding', (text: string) => text.replace('biws', 'eSws')],
    ['a short proof', (text: string) => text.replace(/p=.*/, 'p=dHzb')],
    ['no proof', (text: string) => text.replace(/,p=.*/, '')],
    ['a proof that is not base64', (text: string) => text.replace(/p=.*/, 'p=!')],
  ])('refuses a last message with %s', async (_, change) => {
    const exchange = await exchangeOf(EXAMPLE);
    await send(exchange, EXAMPLE.first);
    expect(await send(exchange, change(EXAMPLE.final))).toMatchObject({ kind: 'failed' });
  });

  it('decodes a comma and an equals sign in a user name', async () => {
    const users = new ScramUsers();
    const asked: string[] = [];
    const exchange = new ScramExchange({
      mechanism: SHA_256,
      cryptography,
      newNonce: () => 'x',
      find: (user) => void asked.push(user),
      decoyOf: (user) => users.decoy(cryptography, SHA_256, user),
    });
    await send(exchange, 'n,a=a=2Cb=3Dü,n=a=2Cb=3Dü,r=abc');
    expect(asked).toEqual(['a,b=ü']);
  });
});
