/**
 * Defines the messages that browser tabs use to connect to their shared broker. Every tab has a worker, and one of
 * these workers (the leader) runs the broker. To find the leader, tabs and workers exchange messages on one shared
 * BroadcastChannel. Each connection to the broker then has a BroadcastChannel of its own.
 */
export type ControlMessage =
  /** Sent while the worker with the lock starts its broker. The start may take longer than `SILENCE_MS_MAX`. */
  | { readonly type: 'starting' }
  /** Sent after the election, and then as a heartbeat. Earlier versions send no `rank`, which counts as 0. */
  | { readonly type: 'leading'; readonly epoch: number; readonly rank?: number }
  | { readonly type: 'resigned'; readonly epoch: number }
  /** Asks the leader for a `leading` message. */
  | { readonly type: 'whoLeads' }
  | {
      readonly type: 'connect';
      readonly epoch: number;
      /**
       * The address of the requested broker, as "host:port". It matters if the leader runs several brokers.
       */
      readonly to: string;
      /** The name of the connection's own channel. */
      readonly connection: string;
      /** A lock that is released when the tab of the client has ended. */
      readonly presence: string;
    }
  | { readonly type: 'accepted'; readonly connection: string };

export interface TabNames {
  /** Held by the leading worker. */
  readonly leaderLock: string;
  /** Held by the one worker that decides whether the leader hangs. */
  readonly stealLock: string;
  readonly control: string;
  /** The channel that tells of changed wishes for mirrors, and the beginning of the names of their locks. */
  readonly wishes: string;
  /** The lock of a tab. When a tab or worker ends, the browser releases its lock. So the others notice the end. */
  presence(id: string): string;
  /**
   * The channel of a connection, which only its two ends open. The ports of a SharedWorker would not work, because they
   * close with the tab that created them.
   */
  connection(id: string): string;
}

export const tabNames = (name: string): TabNames => ({
  leaderLock: `odradek/${name}/leader`,
  stealLock: `odradek/${name}/steal`,
  control: `odradek/${name}`,
  wishes: `odradek/${name}/wishes`,
  presence: (id) => `odradek/${name}/tab/${id}`,
  connection: (id) => `odradek/${name}/connection/${id}`,
});

export const HEARTBEAT_MS = 500;
/** A leader that sends no heartbeat for this time is assumed to hang. */
export const SILENCE_MS_MAX = 3_000;
/** A worker that takes longer to start its broker is assumed to hang. */
export const START_MS_MAX = 60_000;
