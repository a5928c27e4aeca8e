/** What a connection needs from the part `security` to let a client log in. */
import type { Clock } from '@odradek/ports';
import type { AdmitPeer } from '../membership/peer-requests.ts';
import type { SaslExchange } from './exchange.ts';
import type { Principal } from './principal.ts';

export interface Logins {
  /** The listeners with SASL, by name. */
  readonly listeners: ReadonlyMap<string, SaslListener>;
  begin(options: SaslSessionOptions): Login;
  /** Brokers in pages send tokens. These are checked like the tokens of clients on this listener. */
  memberAdmission(listenerName: string): AdmitPeer;
}

/** The login of one connection. parts/security/sasl/sasl-session.ts describes each member. */
export interface Login {
  readonly expectsRawToken: boolean;
  readonly hasEnded: boolean;
  refusalOf(apiKey: number): string | undefined;
  answer(apiKey: number, version: number, body: unknown): Promise<SaslReply> | undefined;
  answerRawToken(token: Uint8Array): Promise<RawReply>;
}

export interface SaslMechanism {
  readonly begin: () => SaslExchange;
  /** After this time a client must authenticate again. 0 for no limit. */
  readonly sessionMsMax: number;
}

export interface SaslListener {
  readonly mechanisms: ReadonlyMap<string, SaslMechanism>;
  /** Maximum size of a request before the client is authenticated, in bytes. */
  readonly requestBytesMax: number;
  readonly failureDelayMs: number;
}

export class SaslReply {
  /** The body of SaslHandshake or SaslAuthenticate. */
  readonly body: unknown;
  /** Why the connection must end after the response. Undefined if it continues. */
  readonly failure: string | undefined;

  constructor(body: unknown, failure?: string) {
    this.body = body;
    this.failure = failure;
  }
}

/** The answer to a token without a request header. A failure has no token. */
export interface RawReply {
  readonly token: Uint8Array | undefined;
  readonly failure: string | undefined;
}

export interface SaslSessionOptions {
  readonly listener: SaslListener;
  readonly clock: Clock;
  /** Called after the first authentication. */
  readonly onAuthenticated: (principal: Principal) => void;
}
