/** Decides about an HTTP request as the listener decides about a Kafka client: the same logins, and the same ACLs. */
import type { TLSSocket } from 'node:tls';
import { ANONYMOUS, type Principal, type SaslListener } from '@odradek/broker';
import { ruleOf, type EntranceName } from '@odradek/broker/entrances';
import { text, type HttpReply, type HttpRequest } from '../http.ts';
import type { WebListener } from './web-listener.ts';

/** A password costs a key derivation, which anybody can ask for. */
const LOGINS_AT_ONCE_MAX = 4;

export class HttpGuard {
  readonly #listener: WebListener;
  #logins = 0;

  constructor(listener: WebListener) {
    this.#listener = listener;
  }

  /** Undefined if the client may use the entrance. */
  async refusalOf(name: EntranceName, request: HttpRequest): Promise<HttpReply | undefined> {
    const { right, title } = ruleOf({ name });
    if (right === 'none') return undefined;
    if (right === 'ofEachRequest' || right === 'ofTheApp')
      throw new Error(`${title} does not answer HTTP requests`);
    const { broker, config, tls } = this.#listener;
    const peerCertificate = tls?.certificateOf(request.socket as TLSSocket);
    if (typeof peerCertificate === 'string') return text(403, peerCertificate);
    const found = broker.authenticationOf({ peerCertificate }, config.name);
    const { access } = broker;
    // A broker without metadata knows no users and no ACLs, but no topics either.
    if (found === undefined || access === undefined)
      return config.protocol.startsWith('SASL_') ? text(503, 'the broker is starting') : undefined;
    const principal = found.sasl ? await this.#logIn(found.sasl, request) : found.principal;
    if (principal === undefined)
      return text(403, 'ssl.principal.mapping.rules gives no user for the certificate');
    if ('status' in principal) return principal;
    const clientHost = request.socket.remoteAddress ?? '';
    const refusal = access.refusalAt(title, { principal, clientHost }, right);
    return refusal === undefined ? undefined : text(403, refusal);
  }

  async #logIn(sasl: SaslListener, request: HttpRequest): Promise<Principal | HttpReply> {
    const { clock, logger } = this.#listener;
    const { authorization } = request.headers;
    if (authorization === undefined)
      return unauthorized(sasl, 'this listener needs a login in the header Authorization');
    if (this.#logins >= LOGINS_AT_ONCE_MAX)
      return text(429, 'too many logins are being checked', { 'retry-after': '1' });
    this.#logins += 1;
    const step = await import('./http-login.ts')
      .then(({ logIn }) => logIn(sasl, authorization))
      .finally(() => (this.#logins -= 1));
    if (step.kind === 'authenticated' && step.user !== ANONYMOUS.name)
      return { type: 'User', name: step.user };
    logger.warn('an HTTP login failed', {
      remoteAddress: request.socket.remoteAddress,
      reason: step.kind === 'failed' ? step.reason : 'the user name is reserved',
    });
    await new Promise<void>((resolve) => clock.setTimeout(resolve, sasl.failureDelayMs));
    return unauthorized(sasl, 'the login is wrong or has expired');
  }
}

function unauthorized({ mechanisms }: SaslListener, reason: string): HttpReply {
  const schemes = [...mechanisms.keys()].map((it) => (it === 'OAUTHBEARER' ? 'Bearer' : 'Basic'));
  const challenges = [...new Set(schemes)].map((scheme) => `${scheme} realm="odradek"`);
  return text(401, reason, { 'www-authenticate': challenges.join(', ') });
}
