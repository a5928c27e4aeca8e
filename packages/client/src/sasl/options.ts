/**
 * The timing options of a SASL login, which are part of `SaslOptions`. They set the timeout of login requests, and how
 * early the client renews a SASL session that is about to expire.
 */
export interface LoginTiming {
  /**
   * How long to wait for the response to each request of a login, in milliseconds. The default is `requestTimeoutMs`.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * A broker can limit how long a login is valid. This period is called a session. The option sets how many
   * milliseconds before the end of the session the client logs in again. If the value is more than half of the session,
   * the client logs in again halfway through. By default, the client logs in again when 5 to 15 % of the session are
   * left.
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
        /**
         * Returns a valid token. The client calls this function each time it opens a connection. If the broker limits
         * how long a login is valid, the client calls it again to renew the login before it expires.
         */
        readonly token: () => Promise<string>;
      }
  );
