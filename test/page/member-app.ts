/**
 * A broker that runs in a web page can join a cluster of brokers that run on servers. Tests control such a page through
 * the interface in this file, which member-application.ts implements.
 */
export interface JoinOptions {
  /** Whether to connect to the servers with TLS. By default this depends on the page. */
  readonly secure?: boolean;
  /** Whether the global function `newToken` of the page returns tokens for the servers. */
  readonly hasTokens?: boolean;
}

/** Tests call these functions from outside of the page. */
export interface MemberApp {
  /** Resolves when the tab's broker is registered and serves clients. */
  join(
    nodeId: number,
    voters: string,
    config?: Readonly<Record<string, string>>,
    options?: JoinOptions,
  ): Promise<void>;
  /** Stops the tab's broker with a clean shutdown. */
  leave(): Promise<void>;
  /** Size and hash of the tab's own replica, up to its high watermark. */
  replica(topic: string): Promise<{ readonly sizeBytes: number; readonly sha256: string }>;
  /** The brokers that the tab's own client sees, for example "1@127.0.0.1:9094". */
  brokers(): Promise<readonly string[]>;
  /** Sends a record with the tab's own client. Returns its offset. */
  send(topic: string, value: string): Promise<number>;
}
