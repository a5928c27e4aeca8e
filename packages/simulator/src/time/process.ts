/**
 * Simulates a process: one run of a program on a machine. When a process ends, its pending events (timers, incoming
 * bytes and disk operations) are dropped.
 */

export interface PlannedEvent {
  atMs: number;
  /** Events of the same time run in this order. */
  readonly order: number;
  /** The process that the event belongs to. Undefined for events of the simulation itself. */
  readonly process: Process | undefined;
  /** For the trace. */
  readonly kind: string;
  /** Undefined after the event has run or was cancelled. */
  run: (() => void) | undefined;
}

export class Process {
  readonly id: number;
  readonly name: string;
  /** The machine that it runs on, by its host name in the network. */
  readonly machine: string;
  isAlive = true;
  /**
   * A paused process (SIGSTOP, a long garbage collection, a frozen tab) keeps its events. When it is resumed, it gets
   * all events that have come due.
   */
  isPaused = false;
  /** Events that came due while the process was paused. */
  backlog: PlannedEvent[] = [];
  readonly #endListeners: (() => void)[] = [];

  constructor(id: number, name: string, machine: string) {
    this.id = id;
    this.name = name;
    this.machine = machine;
  }

  /** Calls the listener when the process ends for any reason. */
  onEnd(listener: () => void): void {
    this.#endListeners.push(listener);
  }

  /**
   * After the end, the events of the process are dropped when they are due, its disk is unmounted, and the network
   * ignores what it sends. Promises that wait for its events never settle.
   */
  end(): void {
    if (!this.isAlive) return;
    this.isAlive = false;
    this.backlog = [];
    for (const listener of this.#endListeners) listener();
  }
}
