import { describe, expect, it } from 'vitest';
import { AuthenticationFailed } from '../errors/errors.ts';
import { ScramClient } from './scram-client.ts';

/** The example of RFC 7677. */
const NONCE = 'rOprNGfwEbeRWgbNEkqO';
const CHALLENGE = `r=${NONCE}%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`;
const PROOF = `c=biws,r=${NONCE}%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`;
const SIGNATURE = 'v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=';

const begin = () => {
  const random = { uint32: () => 0, bytes: () => Buffer.from(NONCE, 'base64') };
  const host = { random, subtleCrypto: crypto.subtle };
  const login = { username: 'user', password: 'pencil' };
  const client = new ScramClient(host, 'SHA-256', login, 'broker:9092');
  const next = async (message: string) => {
    const answer = await client.next(new TextEncoder().encode(message));
    return answer && new TextDecoder().decode(answer);
  };
  return { first: new TextDecoder().decode(client.first()), next };
};

describe('a client with SCRAM', () => {
  it('sends the messages of RFC 7677', async () => {
    const { first, next } = begin();
    expect(first).toBe(`n,,n=user,r=${NONCE}`);
    expect(await next(CHALLENGE)).toBe(PROOF);
    expect(await next(SIGNATURE)).toBeUndefined();
  });

  it.each([
    ['another nonce', CHALLENGE.replace('rOpr', 'rOpq')],
    ['no nonce of its own', CHALLENGE.replace('%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0', '')],
    ['too few iterations', CHALLENGE.replace('4096', '4095')],
    ['too many iterations', CHALLENGE.replace('4096', '1000001')],
    ['nonsense', 'hello'],
  ])('does not prove its password to a broker that sends %s', async (_, challenge) => {
    await expect(begin().next(challenge)).rejects.toBeInstanceOf(AuthenticationFailed);
  });

  it.each(['v=AAAA', 'e=other-error', ''])(
    'does not trust a broker that answers %j to the proof',
    async (message) => {
      const { next } = begin();
      await next(CHALLENGE);
      await expect(next(message)).rejects.toThrow('broker:9092 is not trusted');
    },
  );
});
