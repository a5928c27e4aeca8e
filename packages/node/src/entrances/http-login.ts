/** Checks the header Authorization with the SASL mechanisms of a listener, by playing the client's part. */
import type { SaslListener, SaslStep } from '@odradek/broker';
import { ScramClient } from '@odradek/client/scram';
import { createNodeRandom } from '../host.ts';

const SCRAM_HASHES = { 'SCRAM-SHA-256': 'SHA-256', 'SCRAM-SHA-512': 'SHA-512' } as const;

/** `Bearer` has a token for OAUTHBEARER. `Basic` has the name and the password of a user of PLAIN or SCRAM. */
export async function logIn({ mechanisms }: SaslListener, header: string): Promise<SaslStep> {
  const [, scheme = '', value = ''] = /^(\w+) +(\S+)$/.exec(header) ?? [];
  const login = scheme.toLowerCase() === 'basic' ? basicLoginIn(value) : undefined;
  let step: SaslStep = { kind: 'failed', reason: 'no mechanism of the listener fits the header' };
  for (const [name, mechanism] of mechanisms) {
    if (step.kind === 'authenticated') break;
    const exchange = mechanism.begin();
    if (name === 'OAUTHBEARER' && scheme.toLowerCase() === 'bearer')
      step = await exchange.next(Buffer.from(`n,,\u0001auth=Bearer ${value}\u0001\u0001`));
    if (login === undefined) continue;
    if (name === 'PLAIN')
      step = await exchange.next(Buffer.from(`\0${login.username}\0${login.password}`));
    if (!Object.hasOwn(SCRAM_HASHES, name)) continue;
    const host = { subtleCrypto: crypto.subtle, random: createNodeRandom() };
    const hash = SCRAM_HASHES[name as keyof typeof SCRAM_HASHES];
    const client = new ScramClient(host, hash, login, 'this broker');
    step = await exchange.next(client.first());
    if (step.kind === 'challenge') step = await exchange.next((await client.next(step.token))!);
  }
  return step;
}

function basicLoginIn(base64: string): { username: string; password: string } | undefined {
  const [, username, password] =
    /^([^:]+):(.+)$/s.exec(Buffer.from(base64, 'base64').toString()) ?? [];
  return username === undefined || password === undefined ? undefined : { username, password };
}
