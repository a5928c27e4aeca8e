/**
 * The page's end of a connection over HTTP (see protocol.ts). One loop sends and one receives, each with one request at a
 * time. This module is loaded on demand. An import of a shared module would split the files of the first download.
 */
import type { Connection, ConnectionHandler } from '@odradek/ports';
import type { RequestFailed, Requests } from './requests.ts';
import { Unconfirmed } from './unconfirmed.ts';

const HIGH_WATER_BYTES = 1024 * 1024;
/** A request shows no progress until it is whole. So it grows only while the link is fast. */
const SMALL_BODY_BYTES = 16 * 1024;
const FAST_MS = 500;
/** The pauses after failures in a row. Then the connection ends. */
const RETRY_DELAYS_MS = [50, 300, 1000];
/** Proxies cut off requests that wait. That is no sign of a lost server. */
const WAITED_MS = 4000;
const CLOSE_GRACE_MS = 5000;

export class HttpClientConnection implements Connection {
  readonly transport = 'http';
  readonly remoteAddress: string;
  readonly #requests: Requests;
  readonly #bodyBytesMax: number;
  readonly #unconfirmed = new Unconfirmed();
  readonly #ending = new AbortController();
  readonly #waiters = new Set<() => void>();
  #handler: ConnectionHandler | undefined;
  #state: 'open' | 'closing' | 'closed' = 'open';
  #cause: Error | undefined;
  #isPaused = false;
  #awaitsDrain = false;

  constructor(requests: Requests, bodyBytesMax: number) {
    this.remoteAddress = requests.url;
    this.#requests = requests;
    this.#bodyBytesMax = bodyBytesMax;
    void this.#sendAll();
    void this.#receiveAll();
  }

  get bufferedBytes(): number {
    return this.#unconfirmed.length;
  }

  start(handler: ConnectionHandler): void {
    if (this.#handler !== undefined) throw new Error('the connection is already started');
    this.#handler = handler;
    if (this.#state === 'closed') queueMicrotask(() => handler.onClose(this.#cause));
    this.#notify();
  }

  send(chunks: readonly Uint8Array[]): boolean {
    if (this.#state !== 'open') return false;
    this.#unconfirmed.add(chunks);
    this.#notify();
    this.#awaitsDrain ||= this.bufferedBytes >= HIGH_WATER_BYTES;
    return !this.#awaitsDrain;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#notify();
  }

  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    this.#notify();
    void this.#until(() => this.bufferedBytes === 0, CLOSE_GRACE_MS).then(() => this.destroy());
  }

  destroy(): void {
    this.#end();
  }

  async #sendAll(): Promise<void> {
    const { clock } = this.#requests;
    const unconfirmed = this.#unconfirmed;
    let bodyBytes = SMALL_BODY_BYTES;
    const failure = await this.#repeat(async () => {
      if (!(await this.#until(() => unconfirmed.length > 0))) return;
      const [body, beganMs] = [unconfirmed.first(bodyBytes), clock.monotonicMs()];
      const grown = Math.min(Math.max(bodyBytes, 2 * body.length), this.#bodyBytesMax);
      bodyBytes = SMALL_BODY_BYTES;
      const sent = { position: unconfirmed.start, body, signal: this.#ending.signal };
      const taken = await this.#requests.post('send', sent, (response) => response.text());
      if (!unconfirmed.confirm(Number(taken || NaN)))
        throw new Error(`${this.remoteAddress} has confirmed bytes that were not sent`);
      if (clock.monotonicMs() - beganMs < FAST_MS) bodyBytes = grown;
      this.#notify();
      if (!this.#awaitsDrain || unconfirmed.length > HIGH_WATER_BYTES / 2) return;
      this.#awaitsDrain = false;
      if (this.#state === 'open') this.#handler?.onDrain();
    }, false);
    // The server's last bytes may still be on their way.
    if (!failure?.isClosed) this.#end(failure);
  }

  async #receiveAll(): Promise<void> {
    let position = 0;
    const mayDeliver = (): boolean =>
      this.#state === 'closing' || (this.#handler !== undefined && !this.#isPaused);
    const read = async ({ body }: Response): Promise<void> => {
      const reader = body?.getReader();
      for (let next; (next = await reader?.read()) && !next.done;) {
        if (next.value.length === 0) continue;
        do if (!(await this.#until(mayDeliver))) return;
        while (!mayDeliver());
        position += next.value.length;
        if (this.#state === 'open') this.#handler!.onBytes(next.value, true);
      }
    };
    const failure = await this.#repeat(
      () => this.#requests.post('receive', { position, signal: this.#ending.signal }, read),
      true,
    );
    this.#end(failure);
  }

  /** Resolves with the failure that has ended it, or with nothing when the connection has ended. */
  async #repeat(step: () => Promise<void>, waits: boolean): Promise<RequestFailed | undefined> {
    const { clock } = this.#requests;
    for (let failures = 0; this.#state !== 'closed';) {
      const beganMs = clock.monotonicMs();
      try {
        await step();
        failures = 0;
      } catch (error) {
        if (waits && clock.monotonicMs() - beganMs >= WAITED_MS) failures = 0;
        const delayMs = RETRY_DELAYS_MS[failures++];
        const failure = error as RequestFailed;
        if (failure.isFinal !== false || delayMs === undefined) return failure;
        await this.#until(() => false, delayMs);
      }
    }
    return undefined;
  }

  /** Resolves with false when the connection has ended. */
  async #until(isDone: () => boolean, timeoutMs?: number): Promise<boolean> {
    const { clock } = this.#requests;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        this.#waiters.delete(check);
        if (timer !== undefined) clock.clearTimeout(timer);
        resolve();
      };
      const check = (): unknown => (this.#state === 'closed' || isDone()) && end();
      const timer = timeoutMs === undefined ? undefined : clock.setTimeout(end, timeoutMs);
      this.#waiters.add(check);
      check();
    });
    return this.#state !== 'closed';
  }

  #notify(): void {
    for (const check of this.#waiters) check();
  }

  #end(failure?: RequestFailed): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#cause = failure?.isClosed ? undefined : failure;
    this.#unconfirmed.clear();
    this.#ending.abort();
    this.#notify();
    if (!failure?.isFinal) this.#requests.close();
    const handler = this.#handler;
    if (handler !== undefined) queueMicrotask(() => handler.onClose(this.#cause));
  }
}
