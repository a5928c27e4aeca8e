/** Defines the interface that each SASL mechanism implements (plain.ts, scram.ts, oauthbearer.ts). */
import type { ClientLogin } from './principal.ts';

/** The broker's reaction to one SASL token from a client: a challenge, a successful login or a failure. */
export type SaslStep =
  /** The client has to answer the token. */
  | { readonly kind: 'challenge'; readonly token: Uint8Array }
  | {
      readonly kind: 'authenticated';
      readonly token: Uint8Array;
      readonly user: string;
      /** The wall time at which the client's credentials expire. Undefined for credentials that do not expire. */
      readonly expiresAtMs?: number;
      /** Whether the credentials were removed after the login. This ends the session. */
      readonly isRevoked?: () => boolean;
      /** Set in a gateway that passes logins on. */
      readonly login?: ClientLogin;
    }
  /** `reason` is for the broker's log. The response to the client does not contain the reason. */
  | { readonly kind: 'failed'; readonly reason: string };

/**
 * The exchange of SASL tokens for one login. `next` receives a token of the client, and returns the answer of the
 * broker. The exchange ends with the first answer that is not a challenge.
 */
export interface SaslExchange {
  next(token: Uint8Array): SaslStep | Promise<SaslStep>;
}

export const failed = (reason: string): SaslStep => ({ kind: 'failed', reason });
export const NO_TOKEN = new Uint8Array(0);
