/**
 * Types for the settings with which the `odradek` command connects to brokers. `ConnectOptions` holds the command-line
 * options. `Settings` holds the values in effect, which may also come from environment variables, a file or defaults.
 */
export interface ConnectOptions {
  readonly brokers?: string;
  /** In seconds. */
  readonly timeout?: number;
  /** The path of a file with settings. */
  readonly commandConfig?: string;
  readonly tls?: boolean;
  /** The path of a file with certificates. */
  readonly ca?: string;
  readonly user?: string;
  readonly saslMechanism?: string;
  readonly passwordStdin?: boolean;
}

export interface Setting {
  readonly name: string;
  readonly value: string;
  /** The source: "--brokers", "ODRADEK_BROKERS", a file with a line number, or "default". */
  readonly origin: string;
}

export interface Settings {
  readonly brokers: Setting;
  readonly timeout: Setting;
  /** The value of --user or ODRADEK_USER. The password of this user is read separately. */
  readonly user: Setting | undefined;
  /** Kafka's keys security.protocol, sasl.* and ssl.*. Empty for connections without TLS and login. */
  readonly security: ReadonlyMap<string, Setting>;
}
