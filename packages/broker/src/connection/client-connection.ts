/**
 * Passes the requests of one client connection to their handlers, and sends the responses in order. Unlike Kafka, the
 * broker reads the next request before it has answered the previous one. So one flush to disk can cover several Produce
 * requests from the same connection.
 */
import type { Clock, Connection, Logger } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { ApiKey, MalformedFrame, encodeResponse, frame as frameOf } from '@odradek/protocol';
import {
  CLOSE_CONNECTION,
  NO_RESPONSE,
  type Handler,
  type RequestContext,
} from '../handlers/handler.ts';
import type { RequestMetrics } from '../metrics/request-metrics.ts';
import type { Principal } from '../security/principal.ts';
import type { ConnectionServices } from '../services.ts';
import {
  apiKeyOf,
  decodeRequest,
  isProduceRequest,
  type DecodedRequest,
} from './decode-request.ts';
import { LongPolls } from './long-polls.ts';
import type { RequestBudget } from './request-budget.ts';
import { RequestIntake } from './request-intake.ts';
import type { ServeRequest } from './serve-request.ts';
import { ResponseQueue, type PendingRequest } from './response-queue.ts';
import { type SaslListener, SaslReply, type Login } from '../security/logins.ts';
import type { ClientQuota } from '../quotas/client-quota.ts';

export interface ClientConnectionOptions {
  readonly id: string;
  /** Each connection has a higher number than all earlier ones. */
  readonly number: number;
  readonly connection: Connection;
  readonly listenerName: string;
  /** The principal that the client's certificate proves, or ANONYMOUS. SASL replaces it. */
  readonly principal: Principal;
  /** Undefined for a listener without SASL. */
  readonly sasl: SaslListener | undefined;
  readonly broker: ConnectionServices;
  readonly serve: ServeRequest;
  readonly requestBytesMax: number;
  readonly requestsInFlightMax: number;
  readonly budget: RequestBudget;
  readonly metrics: RequestMetrics;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Events for the state machine of the connection. */
  readonly events: {
    requestUnderstood(): void;
    authenticated(): void;
    /** The connection must end after the responses that were sent until now. */
    endWanted(reason: string): void;
    answersSent(): void;
    ruleBroken(reason: string): void;
    peerClosed(): void;
  };
}

export class ClientConnection {
  readonly id: string;
  readonly #options: ClientConnectionOptions;
  readonly #clientHost: string;
  /** Undefined for a listener without SASL. */
  readonly #sasl: Login | undefined;
  #principal: Principal;
  readonly #responses: ResponseQueue;
  readonly #intake: RequestIntake;
  readonly #longPolls: LongPolls;
  #isFlushScheduled = false;
  #isDraining = false;
  #isClosed = false;
  #isUnderstood = false;
  #lastReceivedMs: number;
  /** The unsent bytes at the last call of `lastActivityMs`. */
  #bufferedBytes = 0;
  #lastTakenMs = -Infinity;

  constructor(options: ClientConnectionOptions) {
    this.id = options.id;
    this.#options = options;
    this.#principal = options.principal;
    this.#clientHost = `/${hostOf(options.connection.remoteAddress)}`;
    this.#lastReceivedMs = options.clock.monotonicMs();
    this.#responses = new ResponseQueue(options);
    this.#longPolls = new LongPolls(this.#responses);
    this.#intake = new RequestIntake({
      ...options,
      responses: this.#responses,
      onRequest: (frame, owned) => this.#process(frame, owned),
    });
    this.#sasl = options.sasl && this.#beginAuthentication(options.sasl);
  }

  /** The last time at which bytes arrived, responses were sent, or a slow client was seen to have taken some. */
  lastActivityMs(): number {
    const { connection, clock } = this.#options;
    if (connection.bufferedBytes < this.#bufferedBytes) this.#lastTakenMs = clock.monotonicMs();
    this.#bufferedBytes = connection.bufferedBytes;
    return Math.max(this.#lastReceivedMs, this.#responses.lastSentMs, this.#lastTakenMs);
  }

  /** Requests without a sent response. */
  get requestsInFlight(): number {
    return this.#responses.size + this.#intake.backlogSize;
  }

  start(): void {
    this.#options.connection.start({
      onBytes: (chunk, owned) => this.#onBytes(chunk, owned),
      onDrain: () => this.#onDrain(),
      onClose: (cause) => this.#onClose(cause),
    });
  }

  /** Effect of the state machine: reads no more requests, but still sends the remaining responses. */
  stopReading(): void {
    this.#isDraining = true;
    this.#intake.stop();
    this.#longPolls.end();
    this.#scheduleFlush();
  }

  closeGently(): void {
    this.#options.connection.close();
  }

  cutOff(): void {
    this.#options.connection.destroy();
  }

  /** Effect of the state machine in `closed`: ends long polls and releases the budget. */
  release(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#intake.close();
    this.#responses.noteUnsent(0);
    this.#responses.clear();
    this.#longPolls.end();
  }

  #onBytes(chunk: Uint8Array, owned: boolean): void {
    if (this.#isClosed || this.#isDraining) return;
    this.#lastReceivedMs = this.#options.clock.monotonicMs();
    this.#options.metrics.bytesIn += chunk.byteLength;
    try {
      this.#intake.push(chunk, owned);
    } catch (error) {
      this.#breakRule(
        !this.#isUnderstood && beginsTlsHandshake(chunk)
          ? new Error(
              'the client uses TLS, but this listener does not: use a listener with the protocol SSL',
            )
          : error,
      );
    }
  }

  /** Until the client has authenticated, its requests must be small and are handled one after the other. */
  #beginAuthentication(listener: SaslListener): Login {
    const { clock, requestBytesMax, requestsInFlightMax, events } = this.#options;
    this.#intake.limit(Math.min(listener.requestBytesMax, requestBytesMax), 1);
    return this.#options.broker.logins!.begin({
      listener,
      clock,
      onAuthenticated: (principal) => {
        this.#principal = principal;
        this.#intake.limit(requestBytesMax, requestsInFlightMax);
        events.authenticated();
      },
    });
  }

  #process(frame: Uint8Array, owned: boolean): void {
    const { broker, clock, logger } = this.#options;
    const { apis } = broker;
    let pending: PendingRequest | undefined;
    try {
      if (this.#sasl?.expectsRawToken === true) {
        this.#processRawToken(this.#sasl, frame.slice());
        return;
      }
      const apiKey = apiKeyOf(frame);
      const refusal = this.#sasl?.refusalOf(apiKey);
      if (refusal !== undefined) throw new MalformedFrame(refusal);
      if (this.#waitsFor(apis.needFor(apiKey), frame)) return;
      // The transport reuses its buffer after this call, so requests that take longer need a copy. Produce requests
      // need none: the log copies the records that it keeps, and the handler copies those that have to wait.
      const isProduce = isProduceRequest(frame);
      const request = decodeRequest(owned || isProduce ? frame : frame.slice(), apis);
      const part = request.handler.needs?.(request.body as never);
      if (part !== undefined && this.#waitsFor(apis.need(part), frame)) return;
      if (!this.#isUnderstood) {
        this.#isUnderstood = true;
        this.#options.events.requestUnderstood();
      }
      pending = this.#expect(request, frame.byteLength, this.#quotaOf(request));
      this.#respond(pending, this.#handle(request, pending), isProduce);
      pending.workMs = clock.monotonicMs() - pending.startedAtMs;
      this.#intake.noteWork(pending.workMs);
    } catch (error) {
      if (error instanceof MalformedFrame) this.#breakRule(error);
      else if (pending !== undefined) this.#fail(pending, error);
      else {
        logger.error('a request could not be read', { error });
        this.#breakRule(error);
      }
    }
  }

  /** A request whose part is being loaded is read again afterwards. Later requests wait behind it. */
  #waitsFor(loading: Promise<void> | undefined, frame: Uint8Array): boolean {
    if (loading === undefined) return false;
    const resume = this.#intake.holdBack(frame.slice());
    loading.then(resume, (error: Error) => {
      this.#options.logger.error(error.message);
      this.#breakRule(error);
    });
    return true;
  }

  #expect(
    request: Pick<DecodedRequest, 'handler' | 'responseVersion' | 'correlationId'>,
    requestBytes: number,
    quota?: ClientQuota,
  ): PendingRequest {
    const pending: PendingRequest = {
      handler: request.handler,
      apiVersion: request.responseVersion,
      correlationId: request.correlationId,
      requestBytes,
      startedAtMs: this.#options.clock.monotonicMs(),
      quota,
      workMs: undefined,
      state: 'active',
      response: undefined,
      closeReason: undefined,
    };
    this.#responses.add(pending);
    this.#longPolls.requestArrived();
    return pending;
  }

  /** A token after a SaslHandshake of version 0. Neither the token nor its response has a header. */
  #processRawToken(sasl: Login, token: Uint8Array): void {
    const pending = this.#expect(
      {
        handler: this.#options.broker.apis.handlerOf(ApiKey.SaslAuthenticate)!,
        responseVersion: 0,
        correlationId: 0,
      },
      token.byteLength,
    );
    sasl.answerRawToken(token).then(
      ({ token: reply, failure }) => {
        if (this.#isClosed) return;
        pending.response = reply === undefined ? null : frameOf([reply]);
        pending.closeReason = failure && `authentication failed: ${failure}`;
        this.#scheduleFlush();
      },
      (error: unknown) => this.#fail(pending, error),
    );
  }

  /** Handles the request here, or forwards it to the broker that is responsible for it. */
  #handle(
    { handler, apiVersion, clientId, body }: DecodedRequest,
    pending: PendingRequest,
  ): unknown {
    const { access } = this.#options.broker;
    const login = this.#sasl?.answer(handler.key, apiVersion, body);
    if (login !== undefined) return login;
    const context = this.#contextOf(apiVersion, clientId, pending);
    const checkedVersion = access.version;
    const answer = this.#serve(handler, body, context);
    if (!handler.isLongPoll || !(answer instanceof Promise)) return answer;
    return answer.then((it) => access.release(handler, body, context, checkedVersion, it));
  }

  #serve(handler: Handler, body: unknown, context: RequestContext): unknown {
    const { quota, apiVersion } = context;
    const { broker, serve } = this.#options;
    // Most requests of most clusters. This path creates no functions.
    if (quota === undefined && !broker.access.concerns(handler))
      return serve(handler, body, context);
    const proceed = (allowed: unknown): unknown => serve(handler, allowed, context);
    return broker.access.handle(handler, body, context, (allowed) =>
      quota === undefined
        ? proceed(allowed)
        : broker.quotas!.limitMutations(handler, apiVersion, quota, allowed, proceed),
    );
  }

  #respond(request: PendingRequest, answer: unknown, isProduce: boolean): void {
    if (!(answer instanceof Promise)) {
      this.#complete(request, answer);
      return;
    }
    answer.then(
      (it) => this.#complete(request, it),
      (error: unknown) => this.#fail(request, error),
    );
    if (this.#isClosed) return;
    if (request.handler.isLongPoll) this.#responses.park(request);
    else if (isProduce) this.#responses.markAppended(request);
  }

  /** Requests before the authentication have no quota, because their user is not known yet. */
  #quotaOf({ clientId }: DecodedRequest): ClientQuota | undefined {
    const isKnown = this.#sasl === undefined || this.#principal !== this.#options.principal;
    return isKnown ? this.#options.broker.quotas?.of(this.#principal, clientId ?? '') : undefined;
  }

  /** If the client is over a quota, the answer contains the time for which the broker reads no further requests. */
  #throttled(request: PendingRequest, quota: ClientQuota, answer: unknown): unknown {
    const { handler, requestBytes, startedAtMs } = request;
    const workMs = request.workMs ?? this.#options.clock.monotonicMs() - startedAtMs;
    const waitMs = this.#options.broker.quotas!.throttleTimeOf(quota, {
      apiKey: handler.key,
      requestBytes,
      workMs,
      answer,
    });
    if (waitMs === 0) return answer;
    quota.throttled(this.#intake.throttle(waitMs));
    return typeof answer === 'object' ? { ...answer, throttleTimeMs: waitMs } : answer;
  }

  #contextOf(apiVersion: number, clientId: string | null, pending: PendingRequest): RequestContext {
    return {
      apiVersion,
      clientId: clientId ?? '',
      clientHost: this.#clientHost,
      principal: this.#principal,
      session: this.#sasl,
      quota: pending.quota,
      connection: this.#options.number,
      listenerName: this.#options.listenerName,
      onClosed: this.#longPolls.onEnd,
      sender: pending.handler.isLongPoll
        ? this.#longPolls.senderOf(pending, this.#sasl)
        : undefined,
    };
  }

  #complete(request: PendingRequest, result: unknown): void {
    if (this.#isClosed) return;
    const { quota } = request;
    // Answers of the authentication are not throttled.
    const isFree = quota === undefined || result instanceof SaslReply;
    const answer = isFree ? result : this.#throttled(request, quota, result);
    if (answer === NO_RESPONSE || answer === CLOSE_CONNECTION) {
      request.response = null;
      if (answer === CLOSE_CONNECTION)
        request.closeReason = `${request.handler.name} failed, and its response cannot say so`;
    } else {
      try {
        const { handler, apiVersion, correlationId } = request;
        const body = answer instanceof SaslReply ? answer.body : answer;
        if (answer instanceof SaslReply && answer.failure !== undefined)
          request.closeReason = `authentication failed: ${answer.failure}`;
        request.response = encodeResponse(handler.response, apiVersion, correlationId, body);
      } catch (error) {
        this.#fail(request, error);
        return;
      }
    }
    // If an earlier request is not ready yet, its completion sends this response, too.
    if (this.#responses.isNextReady) this.#scheduleFlush();
  }

  /** An error in the broker itself. The connection is closed, because there is no correct response. */
  #fail({ handler, apiVersion }: PendingRequest, error: unknown): void {
    if (this.#isClosed) return;
    this.#options.logger.error(`${handler.name} v${apiVersion} failed`, {
      error,
      connection: this.id,
    });
    this.#options.metrics.failed(handler.name);
    this.#options.events.ruleBroken(`internal error in ${handler.name}`);
  }

  /** A request that violates the protocol closes this connection and no other. */
  #breakRule(error: unknown): void {
    this.#options.events.ruleBroken(messageOf(error));
  }

  /** Responses that become ready in the same turn of the event loop are sent in one write. */
  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    void Promise.resolve().then(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isFlushScheduled = false;
    if (this.#isClosed) return;
    const last = this.#responses.sendReady();
    if (this.#isClosed) return;
    if (last?.closeReason !== undefined) {
      // Later requests get no response. Kafka would not have read them.
      this.#responses.clear();
      this.#options.events.endWanted(last.closeReason);
      return;
    }
    if (this.#isDraining) {
      if (this.#responses.size === 0) this.#options.events.answersSent();
      return;
    }
    this.#intake.proceed();
  };

  #onDrain(): void {
    if (this.#isClosed) return;
    this.#responses.noteUnsent(0);
    this.#intake.proceed();
  }

  #onClose(cause: Error | undefined): void {
    if (cause !== undefined) {
      this.#options.logger.debug('connection lost', { connection: this.id, error: cause });
    }
    this.#options.events.peerClosed();
  }
}

/** Without TLS the broker reads the first bytes of a TLS handshake as the length of a huge request. */
const beginsTlsHandshake = ([type, version]: Uint8Array): boolean =>
  type === 0x16 && version === 0x03;

/** The address without its port. */
export const hostOf = (address: string): string => {
  const colon = address.lastIndexOf(':');
  return colon < 0 ? address : address.slice(0, colon);
};
