/**
 * SASL authentication for a gateway, a server that forwards its clients' requests to a Kafka cluster. The gateway does
 * not check a client's password or token itself. It logs in to the cluster with them, and the cluster decides.
 */
import { base64ToBytes } from '@odradek/protocol/sasl';
import { utf8Decode } from '@odradek/protocol';
import { BrokerFailure } from '../../../broker-options.ts';
import type { BrokerConfig } from '../../../config/index.ts';
import { ClientLogin } from '../../../security/principal.ts';
import { NO_TOKEN, failed, type SaslExchange, type SaslStep } from '../../../security/exchange.ts';
import { bearerIn } from './oauthbearer.ts';
import { plainLoginIn } from './plain.ts';

export type CheckLogin = (login: ClientLogin) => Promise<void>;

export function passedOn(
  name: string,
  config: BrokerConfig,
  check: CheckLogin,
): () => SaslExchange {
  // A SCRAM login cannot be passed on: the gateway would need the password, which a SCRAM client never sends.
  if (name !== 'PLAIN' && name !== 'OAUTHBEARER')
    throw new BrokerFailure(
      `a gateway cannot pass on logins with ${name}: set sasl.enabled.mechanisms to PLAIN or OAUTHBEARER`,
    );
  const subjectClaim = config['sasl.oauthbearer.sub.claim.name'];
  const read = name === 'PLAIN' ? plainLogin : (it: Uint8Array) => bearerLogin(it, subjectClaim);
  return () => ({ next: (token) => checked(read(token), check) });
}

interface ReadLogin {
  readonly login: ClientLogin;
  readonly expiresAtMs?: number;
}

async function checked(read: ReadLogin | string, check: CheckLogin): Promise<SaslStep> {
  if (typeof read === 'string') return failed(read);
  try {
    await check(read.login);
  } catch (error) {
    return failed(`the cluster refuses the login: ${error instanceof Error ? error.message : ''}`);
  }
  return { kind: 'authenticated', token: NO_TOKEN, user: read.login.username, ...read };
}

function plainLogin(token: Uint8Array): ReadLogin | string {
  const found = plainLoginIn(token);
  return typeof found === 'string'
    ? found
    : { login: new ClientLogin('PLAIN', found.user, found.password) };
}

/** Reads the name and the expiry time without checking the signature, which the cluster checks. */
function bearerLogin(message: Uint8Array, subjectClaim: string): ReadLogin | string {
  const token = bearerIn(message)?.token;
  if (token === undefined) return 'the OAUTHBEARER message is malformed';
  let claims: Readonly<Record<string, unknown>>;
  try {
    const [, payload = ''] = token.split('.');
    const base64 = payload.replaceAll('-', '+').replaceAll('_', '/');
    const padding = '='.repeat((4 - (base64.length % 4)) % 4);
    claims = JSON.parse(utf8Decode(base64ToBytes(base64 + padding) ?? NO_TOKEN)) ?? {};
  } catch {
    return 'the token is not a JSON Web Token';
  }
  const { [subjectClaim]: user, exp } = claims;
  if (typeof user !== 'string' || user === '')
    return `the token has no user name in the claim "${subjectClaim}"`;
  const login = new ClientLogin('OAUTHBEARER', user, token);
  return typeof exp === 'number' ? { login, expiresAtMs: exp * 1000 } : { login };
}
