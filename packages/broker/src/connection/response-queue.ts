/**
 * A queue of the unanswered requests of one connection, in the order of their arrival. Kafka requires the responses in
 * the same order, so a response may have to wait for earlier ones. Each request counts toward the limits in
 * request-budget.ts until its response is sent or the connection ends.
 */
import type { Clock, Connection } from '@odradek/ports';
import type { Handler } from '../handlers/handler.ts';
import type { RequestMetrics } from '../metrics/request-metrics.ts';
import type { RequestBudget } from './request-budget.ts';
import type { ClientQuota } from '../quotas/client-quota.ts';

export interface PendingRequest {
  readonly handler: Handler;
  readonly apiVersion: number;
  readonly correlationId: number;
  readonly requestBytes: number;
  readonly startedAtMs: number;
  readonly quota: ClientQuota | undefined;
  /** For how long the request has blocked the event loop. Undefined until its handler has returned. */
  workMs: number | undefined;
  /** How the budget counts the request (request-budget.ts). */
  state: 'active' | 'appended' | 'parked';
  /** The encoded response: undefined until it is ready, null when the request has none. */
  response: readonly Uint8Array[] | null | undefined;
  /** Why the connection ends after this request. Undefined if it continues. */
  closeReason: string | undefined;
}

export interface ResponseQueueOptions {
  readonly connection: Connection;
  readonly budget: RequestBudget;
  readonly metrics: RequestMetrics;
  readonly clock: Clock;
}

export class ResponseQueue {
  readonly #options: ResponseQueueOptions;
  readonly #requests: PendingRequest[] = [];
  #requestBytes = 0;
  /** Sent bytes that the client has not received yet, as the budget counts them. */
  #unsentBytes = 0;
  #lastSentMs = -Infinity;

  constructor(options: ResponseQueueOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#requests.length;
  }

  /** The request that arrived last. */
  get last(): PendingRequest | undefined {
    return this.#requests.at(-1);
  }

  /** Bytes of the requests in progress. */
  get requestBytes(): number {
    return this.#requestBytes;
  }

  get lastSentMs(): number {
    return this.#lastSentMs;
  }

  get isNextReady(): boolean {
    return this.#requests[0]?.response !== undefined;
  }

  add(request: PendingRequest): void {
    this.#requests.push(request);
    this.#requestBytes += request.requestBytes;
    this.#options.budget.take(request.requestBytes);
  }

  /** The request waits for records or for its group. */
  park(request: PendingRequest): void {
    request.state = 'parked';
    this.#options.budget.park(request.requestBytes);
  }

  /** The records of a produce request are in the log and wait for disks or replicas. */
  markAppended(request: PendingRequest): void {
    request.state = 'appended';
    this.#options.budget.appended();
  }

  /** Sends the ready responses whose turn it is. Returns the last of their requests. */
  sendReady(): PendingRequest | undefined {
    const ready = this.#takeReady();
    if (ready.length > 0) this.#send(ready);
    return ready.at(-1);
  }

  /** Sends a part of the response to the first request in the queue. Returns false if it cannot be sent now. */
  sendPart(request: PendingRequest, chunks: readonly Uint8Array[]): boolean {
    const { connection, metrics, clock } = this.#options;
    if (this.#requests[0] !== request || this.#unsentBytes > 0) return false;
    this.#lastSentMs = clock.monotonicMs();
    for (const { byteLength } of chunks) metrics.bytesOut += byteLength;
    if (!connection.send(chunks)) this.noteUnsent(connection.bufferedBytes);
    return true;
  }

  /** Takes the ready requests from the start of the queue, up to one that ends the connection. */
  #takeReady(): PendingRequest[] {
    let count = 0;
    while (count < this.#requests.length && this.#requests[count]!.response !== undefined) {
      count += 1;
      if (this.#requests[count - 1]!.closeReason !== undefined) break;
    }
    return this.#requests.splice(0, count);
  }

  #send(ready: readonly PendingRequest[]): void {
    const { connection, metrics, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#lastSentMs = nowMs;
    const chunks: Uint8Array[] = [];
    for (const { handler, startedAtMs, response } of ready) {
      metrics.answered(handler.name, nowMs - startedAtMs);
      for (const chunk of response ?? []) {
        chunks.push(chunk);
        metrics.bytesOut += chunk.byteLength;
      }
    }
    if (chunks.length > 0 && !connection.send(chunks)) this.noteUnsent(connection.bufferedBytes);
    this.#release(ready);
  }

  /** Removes all requests. Their responses are not sent. */
  clear(): void {
    this.#release(this.#requests.splice(0));
  }

  #release(requests: readonly PendingRequest[]): void {
    const { budget } = this.#options;
    let bytes = 0;
    let count = 0;
    let appended = 0;
    for (const { requestBytes, state } of requests) {
      this.#requestBytes -= requestBytes;
      if (state === 'parked') budget.unpark(requestBytes, 1);
      else {
        bytes += requestBytes;
        count += 1;
        if (state === 'appended') appended += 1;
      }
    }
    if (count > 0) budget.give(bytes, count, appended);
  }

  noteUnsent(unsentBytes: number): void {
    if (unsentBytes === this.#unsentBytes) return;
    this.#options.budget.unsent(unsentBytes - this.#unsentBytes);
    this.#unsentBytes = unsentBytes;
  }
}
