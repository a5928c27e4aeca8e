/**
 * The options for logging in to brokers that require SASL: the mechanism, the credentials and the timing. The timing
 * options set the timeout of login requests, and how early the client renews a SASL session that is about to expire.
 */
export interface LoginTiming {
  /**
   * How long to wait for the response to each request of a login, in milliseconds. The default is `requestTimeoutMs`.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How many milliseconds before the end of a session the client logs in again. The client never does so in the first
   * half of the session. By default, the client logs in again when 5 to 15 % of the session are left.
   */
  readonly renewBeforeMs?: number | undefined;
}

/** How a client proves to brokers who it is. */
export type SaslOptions = LoginTiming &
  (
    | {
        /**
         * `plain` sends the password, so use it with TLS only. The two others prove that the client knows the password
         * without sending it.
         */
        readonly mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512';
        readonly username: string;
        readonly password: string;
      }
    | {
        readonly mechanism: 'oauthbearer';
        /** Returns a valid token. It is called for each connection, and again before a session ends. */
        readonly token: () => Promise<string>;
      }
  );
