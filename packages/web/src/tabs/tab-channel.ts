/** What tabs use to talk to each other, and to notice that one of them has gone. */
export const whenAborted = (signal: AbortSignal): Promise<void> =>
  new Promise((resolve) =>
    signal.aborted ? resolve() : signal.addEventListener('abort', () => resolve()),
  );

/** Resolves when this tab has the lock. It keeps it until `signal` is aborted. */
export const holdLock = (name: string, signal: AbortSignal): Promise<void> =>
  new Promise((resolve, reject) => {
    navigator.locks
      .request(name, () => {
        resolve();
        return whenAborted(signal);
      })
      .catch(reject);
  });

/** Calls `gone` when nobody holds the lock any more, unless `signal` is aborted before. */
export function onRelease(name: string, signal: AbortSignal, gone: () => void): void {
  navigator.locks
    .request(name, { mode: 'shared', signal }, () => (signal.aborted ? undefined : gone()))
    .catch(() => {});
}

const WAITING_MAX = 5_000;

/**
 * A BroadcastChannel whose messages wait while the page is frozen. Chromium delivers them even then, but not the events
 * of WebSockets and IndexedDB. So a frozen leader would answer, and begin transactions that it cannot finish.
 */
export class TabChannel<Incoming, Outgoing> {
  readonly #channel: BroadcastChannel;
  /** A frozen page gets no message from a port, and a hidden page gets it without the delay of its timers. */
  readonly #ports = new MessageChannel();
  readonly #waiting: Incoming[] = [];
  #isClosed = false;

  /** @param onOverflow - messages were dropped, because too many have waited */
  constructor(name: string, receive: (message: Incoming) => void, onOverflow?: () => void) {
    this.#channel = new BroadcastChannel(name);
    this.#channel.addEventListener('message', ({ data }) => {
      if (this.#waiting.length >= WAITING_MAX) {
        this.#waiting.length = 0;
        onOverflow?.();
      }
      if (this.#waiting.push(data as Incoming) === 1) this.#ports.port1.postMessage(undefined);
    });
    this.#ports.port2.addEventListener('message', () => {
      for (const message of this.#waiting.splice(0)) if (!this.#isClosed) receive(message);
    });
    this.#ports.port2.start();
  }

  readonly post = (message: Outgoing): void => {
    if (!this.#isClosed) this.#channel.postMessage(message);
  };

  close(): void {
    this.#isClosed = true;
    this.#channel.close();
    this.#ports.port1.close();
  }
}
