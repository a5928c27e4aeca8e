/**
 * Sends requests to the controller, which is the leader of the metadata quorum. If this broker is the controller, they
 * are answered locally. A request can fail, for example because there is no controller during an election, so callers
 * can choose to make a single attempt or to retry until a timeout.
 */
import type { Clock } from '@odradek/ports';
import { ErrorCode, type Body, type Input, type Message, type NodeId } from '@odradek/protocol';
import type { Peers } from './peers/peers.ts';
import { RequestNotSentError, PeerError, type PeerApi } from '../../membership/peer-requests.ts';

/** The default timeout of one attempt. */
const ATTEMPT_TIMEOUT_MS = 5_000;
/**
 * The first `RETRIES_AT_FIRST_PACE` retries use the short pause, because most elections are over by then. Later retries
 * use the long pause.
 */
const RETRY_PAUSE_MS = 50;
const RETRY_PAUSE_MS_MAX = 200;
const RETRIES_AT_FIRST_PACE = 20;

export interface ControllerProxyOptions {
  readonly nodeId: NodeId;
  /** Null while no leader is known. */
  readonly leaderId: () => NodeId | null;
  readonly peers: Pick<Peers, 'ask'>;
  readonly clock: Clock;
  /** Answers a request of this broker in the same way as the request of a peer. */
  readonly answerHere: <Request extends Message, Response extends Message>(
    api: PeerApi<Request, Response>,
    body: Input<Request>,
  ) => Promise<Body<Response>>;
}

export class ControllerProxy {
  readonly #options: ControllerProxyOptions;
  #isClosed = false;

  constructor(options: ControllerProxyOptions) {
    this.#options = options;
  }

  /** Makes one attempt. Rejects with PeerError if there is no response. */
  ask<Request extends Message, Response extends Message>(
    api: PeerApi<Request, Response>,
    body: Input<Request>,
    timeoutMs = ATTEMPT_TIMEOUT_MS,
  ): Promise<Body<Response>> {
    const { nodeId, peers, answerHere } = this.#options;
    const leaderId = this.#options.leaderId();
    if (this.#isClosed) return Promise.reject(new RequestNotSentError('the broker stops'));
    if (leaderId === null) return Promise.reject(new RequestNotSentError('no controller is known'));
    return leaderId === nodeId ? answerHere(api, body) : peers.ask(leaderId, api, body, timeoutMs);
  }

  /**
   * Repeats the request until a controller has answered. Rejects with PeerError after the timeout. Only for requests
   * that may be handled twice.
   */
  askUntilAnswered<Request extends Message, Response extends Message>(
    api: PeerApi<Request, Response>,
    body: Input<Request>,
    timeoutMs: number,
    isAnswer: (answer: Body<Response>) => boolean = isFromController,
  ): Promise<Body<Response>> {
    return this.#repeat(timeoutMs, isAnswer, PeerError, (leftMs) =>
      this.ask(api, body, Math.min(leftMs, ATTEMPT_TIMEOUT_MS)),
    );
  }

  /**
   * Like `askUntilAnswered`, but for requests that must not be handled twice: repeats the request only if no controller
   * has received it.
   */
  forward<Request extends Message, Response extends Message>(
    api: PeerApi<Request, Response>,
    body: Input<Request>,
    timeoutMs: number,
    isAnswer: (answer: Body<Response>) => boolean,
  ): Promise<Body<Response>> {
    return this.#repeat(timeoutMs, isAnswer, RequestNotSentError, (leftMs) =>
      this.ask(api, body, leftMs),
    );
  }

  async #repeat<Answer>(
    timeoutMs: number,
    isAnswer: (answer: Answer) => boolean,
    Retriable: typeof PeerError,
    ask: (leftMs: number) => Promise<Answer>,
  ): Promise<Answer> {
    const { clock } = this.#options;
    const endMs = clock.monotonicMs() + timeoutMs;
    for (let retries = 0; ; retries += 1) {
      let failure: unknown = new PeerError('the controller is not active yet');
      try {
        const answer = await ask(Math.max(1, endMs - clock.monotonicMs()));
        if (isAnswer(answer)) return answer;
      } catch (error) {
        if (!(error instanceof Retriable)) throw error;
        failure = error;
      }
      const pauseMs = retries < RETRIES_AT_FIRST_PACE ? RETRY_PAUSE_MS : RETRY_PAUSE_MS_MAX;
      if (this.#isClosed || clock.monotonicMs() + pauseMs >= endMs) throw failure;
      await new Promise<void>((resolve) => clock.setTimeout(resolve, pauseMs));
    }
  }

  close(): void {
    this.#isClosed = true;
  }
}

const isFromController = (answer: unknown): boolean =>
  (answer as { readonly errorCode?: ErrorCode }).errorCode !== ErrorCode.NOT_CONTROLLER;
