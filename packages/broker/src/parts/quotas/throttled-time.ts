/** Measures how long each client was throttled, for the metrics of the broker. */

/** The total time for which a client was throttled. */
export interface ThrottledClient {
  readonly user: string;
  readonly clientId: string;
  throttledMs: number;
}

/** The limit for the number of clients. Each client becomes a time series in the metrics system. */
const CLIENTS_MAX = 200;
/** The name under which the times of all further clients are added up. */
const OTHERS = '(others)';

/** Counts for how long clients were throttled, by principal and client id. */
export class ThrottledTime {
  readonly #clients = new Map<string, ThrottledClient>();

  get clients(): readonly ThrottledClient[] {
    return [...this.#clients.values()];
  }

  add(user: string, clientId: string, throttledMs: number): void {
    const key = `${user}\n${clientId}`;
    const known = this.#clients.get(key);
    if (known !== undefined) known.throttledMs += throttledMs;
    else if (this.#clients.size < CLIENTS_MAX || user === OTHERS)
      this.#clients.set(key, { user, clientId, throttledMs });
    else this.add(OTHERS, OTHERS, throttledMs);
  }
}
