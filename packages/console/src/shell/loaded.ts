/**
 * A Lit controller that loads cluster data for an element, either once or by polling. Polling pauses while the page is
 * hidden.
 */
import type { ReactiveController, ReactiveControllerHost } from 'lit';
import { asError } from '@odradek/client/errors';

export interface LoadedOptions {
  /** The pause between a response and the next request. If left out, the data is loaded once. */
  readonly everyMs?: number;
}

export class Loaded<T> implements ReactiveController {
  /** The last response. It stays during the next request, and if that request fails. */
  value: T | undefined;
  /** The error of the last request. Undefined if it succeeded. */
  error: Error | undefined;
  readonly #host: ReactiveControllerHost;
  readonly #request: () => Promise<T>;
  readonly #everyMs: number | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isConnected = false;
  /** The number of the latest request. Responses to earlier ones are ignored. */
  #latestRequest = 0;

  constructor(
    host: ReactiveControllerHost,
    request: () => Promise<T>,
    options: LoadedOptions = {},
  ) {
    this.#host = host;
    this.#request = request;
    this.#everyMs = options.everyMs;
    host.addController(this);
  }

  hostConnected(): void {
    this.#isConnected = true;
    document.addEventListener('visibilitychange', this.#seen);
    void this.refresh();
  }

  hostDisconnected(): void {
    this.#isConnected = false;
    this.#latestRequest += 1;
    clearTimeout(this.#timer);
    document.removeEventListener('visibilitychange', this.#seen);
  }

  /** Loads the data now. If several requests are pending, only the last one counts. */
  async refresh(): Promise<void> {
    clearTimeout(this.#timer);
    const requestNumber = (this.#latestRequest += 1);
    try {
      const value = await this.#request();
      if (requestNumber !== this.#latestRequest) return;
      this.value = value;
      this.error = undefined;
    } catch (error) {
      if (requestNumber !== this.#latestRequest) return;
      this.error = asError(error);
    }
    this.#host.requestUpdate();
    if (this.#everyMs !== undefined && this.#isConnected && !document.hidden)
      this.#timer = setTimeout(() => void this.refresh(), this.#everyMs);
  }

  /** Removes the data and loads it again. Call this when the element shows something else. */
  restart(): void {
    this.value = undefined;
    this.error = undefined;
    if (this.#isConnected) void this.refresh();
  }

  readonly #seen = (): void => {
    if (!document.hidden && this.#everyMs !== undefined) void this.refresh();
  };
}
