/** Defines the interface for the client side of a SASL mechanism. */
export interface SaslClient {
  first(): Uint8Array | Promise<Uint8Array>;
  /**
   * Resolves with the answer to a token of the broker, or with undefined when the client has nothing more to send. With
   * SCRAM, rejects with AuthenticationFailed if the broker cannot prove that it has the user's credentials.
   */
  next(token: Uint8Array): Promise<Uint8Array | undefined>;
}
