/**
 * With the SASL mechanism OAUTHBEARER, a client logs in with a signed token (JWT, RFC 7519). The settings in
 * `TokenChecks` tell the broker how to verify the token.
 */
export interface TokenChecks {
  /** The address of the keys that may sign tokens (JWKS, RFC 7517): https:, http: or file:. */
  readonly jwksUrl: string;
  /** A token must name one of these audiences. If the list is empty, a token must name none. */
  readonly audiences: readonly string[];
  /** The issuer that a token must name. If it is null, the issuer is not checked. */
  readonly issuer: string | null;
  /** How much the clocks of the issuer and of the broker may differ. */
  readonly clockSkewSeconds: number;
  /** Called when the keys can no longer be read. */
  readonly onProblem?: ((message: string) => void) | undefined;
}

/**
 * Resolves with the claims of a valid token. Rejects with the reason for all others. `onSigned` gets a function that
 * tells whether the provider has removed the token's key since then.
 */
export type VerifyToken = (
  token: string,
  onSigned?: (isKeyRemoved: () => boolean) => void,
) => Promise<Readonly<Record<string, unknown>>>;

/** Called only for listeners on which the mechanism is enabled. */
export type CreateTokenVerifier = (checks: TokenChecks) => VerifyToken;
