/**
 * The options for logging in to brokers that require SASL: the mechanism, the credentials and the timing. A SASL
 * session can expire, so the client logs in again before it does. `LoginTiming` sets how early, and also the timeout of
 * each login request.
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
