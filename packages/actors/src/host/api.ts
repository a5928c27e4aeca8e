/** What an app passes to `host`, and what it gets. */
import type { Bus } from '@odradek/client';
import type { AbortSignalLike } from '@odradek/ports';
import type { OptionTable } from '@odradek/ports/options';
import type { Inspect } from '../step/restore.ts';

/** What a host needs of a bus. The results of `connect` and `openBus` both fit. */
export interface HostBus extends Pick<Bus, 'cluster' | 'admin'> {
  /**
   * Runs `work` whenever this tab is the one that leads under this name, until `signal` is aborted. The signal of `work`
   * is also aborted when another tab takes over.
   */
  whileLeading?(
    name: string,
    signal: AbortSignalLike,
    work: (signal: AbortSignalLike) => Promise<void>,
  ): Promise<void>;
}

/** The options of `host`. */
export interface HostOptions {
  /** Gets XState's inspection events of all actors, as the option of `createActor` does. */
  readonly inspect?: Inspect;
  /** Gets the events that were set aside, and the failures that the host keeps retrying. By default the bus's `onError` does. */
  readonly onError?: (error: unknown) => void;
  /**
   * After this time without a heartbeat, the other hosts take over. Brokers allow no less by default.
   *
   * @defaultValue 6000
   */
  readonly sessionTimeoutMs?: number;
  /** For the only host: it joins no group, and sends no heartbeats. A second one would be safe, but both would stall. */
  readonly isAlone?: boolean;
  /**
   * About how much memory the loaded actors of each kind may take. Actors with a running promise stay in any case.
   *
   * @defaultValue 64 MiB
   */
  readonly memoryBytes?: number;
  /**
   * An actor leaves memory after this time without a step.
   *
   * @defaultValue 60000
   */
  readonly idleMs?: number;
  /**
   * How long `close` waits for running promises. Then it aborts them, and the next host starts them again.
   *
   * @defaultValue 5000
   */
  readonly closeTimeoutMs?: number;
  /** Closes the host. */
  readonly signal?: AbortSignalLike;
}

export const HOST_OPTIONS: OptionTable<HostOptions> = {
  inspect: ['function', 'object'],
  onError: 'function',
  sessionTimeoutMs: 'number',
  isAlone: 'truthy',
  memoryBytes: 'numeric',
  idleMs: 'number',
  closeTimeoutMs: 'number',
  signal: 'object',
};

/** A partition that a host has been given. */
export interface HostedPartition {
  readonly kind: string;
  readonly partition: number;
  /** False while it is being taken over, or waits for the cluster. */
  readonly isRunning: boolean;
  readonly actors: number;
  readonly actorsInMemory: number;
  /** Those that this host cannot run, as far as it has met them. */
  readonly actorsWaiting: number;
  /** Since this host has taken it. */
  readonly storedSteps: number;
}

/** Runs durable actors until it or its bus is closed. */
export interface ActorHost extends AsyncDisposable {
  readonly partitions: readonly HostedPartition[];
  /** The metrics of this host, in Prometheus' text format. They can be appended to those of a broker. */
  metrics(): string;
  /**
   * For tests: resolves when this host has stored the steps for all events that were written so far, for the events that
   * these steps send, and for all timers that are due. It does not wait for promises.
   */
  settled(): Promise<void>;
  /** For tests: moves this host's clock forward, from one timer to the next, and resolves as `settled` does. */
  advanceTime(ms: number): Promise<void>;
  /** Lets running promises finish, stores their steps, and hands its actors to the other hosts. */
  close(): Promise<void>;
}
