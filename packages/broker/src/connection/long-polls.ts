/**
 * Tracks the long polls of one connection: requests that wait at the broker, such as a Fetch when there are no new
 * records. When the connection is closing, this module tells them to stop waiting and return what they have.
 */
import type { PartSender, RequestContext } from '../handlers/handler.ts';
import type { PendingRequest, ResponseQueue } from './response-queue.ts';

export class LongPolls {
  readonly responses: ResponseQueue;
  readonly #endListeners = new Set<() => void>();
  /** Called when the next request arrives, while a request is answered in parts. */
  #nextRequestListener: (() => void) | undefined;
  #hasEnded = false;

  constructor(responses: ResponseQueue) {
    this.responses = responses;
  }

  /** Whether the connection is closed, or is about to close. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /**
   * If the client allows it, the broker streams the answer to a long poll as several responses, called parts. Returns
   * the object that sends the parts for this request.
   */
  senderOf(request: PendingRequest, session?: RequestContext['session']): PartSender {
    return new RequestParts(this, request, session);
  }

  requestArrived(): void {
    this.#nextRequestListener?.();
  }

  /** All long polls return immediately with what they have. */
  end(): void {
    this.#hasEnded = true;
    const listeners = [...this.#endListeners];
    this.#endListeners.clear();
    for (const listener of listeners) listener();
  }

  /** Returns a function that removes the listener. The listener never runs during this call. */
  readonly onEnd = (listener: () => void): (() => void) => {
    if (this.#hasEnded) {
      void Promise.resolve().then(listener);
      return () => {};
    }
    this.#endListeners.add(listener);
    return () => this.#endListeners.delete(listener);
  };

  /** Like `onEnd`, but the next request of the client also calls the listener. */
  onEndOrNextRequest(listener: () => void): () => void {
    const remove = this.onEnd(listener);
    this.#nextRequestListener = listener;
    return () => {
      remove();
      if (this.#nextRequestListener === listener) this.#nextRequestListener = undefined;
    };
  }
}

/**
 * This must be a class, and not an object literal with a getter. V8 stores the getter of each such literal in the old
 * generation of the heap. The getter would keep the request and the megabytes of its response alive until the next full
 * garbage collection, which halves the throughput of consumers.
 */
class RequestParts implements PartSender {
  readonly #polls: LongPolls;
  readonly #request: PendingRequest;
  readonly #session: RequestContext['session'];

  constructor(polls: LongPolls, request: PendingRequest, session: RequestContext['session']) {
    this.#session = session;
    this.#polls = polls;
    this.#request = request;
  }

  get correlationId(): number {
    return this.#request.correlationId;
  }

  get isInterrupted(): boolean {
    return this.#polls.responses.last !== this.#request;
  }

  send(response: readonly Uint8Array[]): boolean {
    if (this.#polls.hasEnded || this.#session?.hasEnded === true) return false;
    return this.#polls.responses.sendPart(this.#request, response);
  }

  onInterrupted(listener: () => void): () => void {
    return this.#polls.onEndOrNextRequest(listener);
  }
}
