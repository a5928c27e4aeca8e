/**
 * The interface through which the AMQP server checks logins. The server runs inside a broker or inside a gateway (a
 * proxy for a separate Kafka cluster). That broker or gateway provides an implementation for each connection.
 */
import type { User } from '../store/clients.ts';

export type LoginStep =
  /** The client has to answer the token. */
  | { readonly kind: 'challenge'; readonly token: Uint8Array }
  | {
      readonly kind: 'authenticated';
      readonly token: Uint8Array;
      readonly user: User;
      /** The server closes the connection after this time, for example because a token expires. */
      readonly lifetimeMs?: number | undefined;
      /** Whether the login has expired, or its user was removed. The server asks before it reads and delivers. */
      readonly hasEnded?: () => boolean;
    }
  /** `reason` is for the log. The client does not get it. */
  | { readonly kind: 'failed'; readonly reason: string };

/** The exchange of SASL tokens for one login. It ends with the first step that is not a challenge. */
export interface LoginExchange {
  next(token: Uint8Array): Promise<LoginStep>;
}

export interface Logins {
  /** The SASL mechanisms that the server offers. */
  readonly mechanisms: readonly string[];
  /** The user of a client that does not log in. Undefined if every client must log in. */
  readonly withoutLogin: User | undefined;
  /** `mechanism` is one of `mechanisms`. */
  begin(mechanism: string): LoginExchange;
}
