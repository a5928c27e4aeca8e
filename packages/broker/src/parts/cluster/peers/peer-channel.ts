/**
 * Exchanges requests and responses between two members of a cluster over one connection. Both sides can send requests.
 * The bodies of requests and responses are encoded as in Kafka's protocol (packages/protocol). Each frame has a kind:
 *
 *   int32 length, int8 kind, then
 *     hello     identifies the sender (hello.ts); the first frame in each direction
 *     request   int32 correlationId, int16 apiKey, int16 apiVersion, body
 *     response  int32 correlationId, body
 *     refusal   int32 correlationId, reason in UTF-8: the request could not be handled
 *     farewell  reason in UTF-8: the sender closes the connection
 *     ping      empty: asks whether the other member still runs (liveness.ts)
 *     pong      empty: the response to a ping
 */
import type { Clock, Connection, TimerHandle } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import {
  FrameReader,
  decode,
  encode,
  frame,
  utf8Decode,
  utf8Encode,
  type Body,
  type Input,
  type Message,
  type NodeId,
} from '@odradek/protocol';
import { decodeHello, encodeHello, whyRefused, type Hello, type ReceivedHello } from './hello.ts';
import { Liveness, PEER_SILENCE_MS_MAX } from './liveness.ts';
import {
  PeerError,
  PeerRefusedError,
  RequestNotSentError,
  RequestRefusedError,
  type AdmitPeer,
  type Admission,
  type PeerApi,
} from '../../../membership/peer-requests.ts';

const HELLO = 0;
const REQUEST = 1;
const RESPONSE = 2;
const REFUSAL = 3;
const FAREWELL = 4;
const PING = 5;
const PONG = 6;

const CORRELATION_BYTES = 4;
const KIND_BYTES = 1;
const API_BYTES = 4;

/** The largest frame between peers: a fetch response, or a part of a snapshot. */
const PEER_FRAME_BYTES_MAX = 128 * 1024 * 1024;
/** Bytes that are buffered for a peer before its hello. */
const BYTES_MAX_BEFORE_HELLO = 8 * 1024;
const BYTES_MAX_BEFORE_HELLO_WITH_TOKEN = 20 * 1024;
/** Requests that one side may have open. The next one is refused at once. */
const PEER_REQUESTS_MAX = 1_024;
export const HELLO_TIMEOUT_MS = 10_000;
const REASON_BYTES_MAX = 1_024;

export interface PeerRequest {
  readonly apiKey: number;
  readonly apiVersion: number;
  /** Owned by the receiver, which may keep it. */
  readonly body: Uint8Array;
}

/**
 * Answers a member's request with the encoded body of the response. If it throws, the sender gets the message as a
 * refusal.
 */
export type AnswerPeer = (
  from: Hello,
  request: PeerRequest,
) => readonly Uint8Array[] | Promise<readonly Uint8Array[]>;

export interface PeerChannelOptions {
  readonly connection: Connection;
  /** Called for each hello, because the cluster id of a new member is not known at first. */
  readonly self: () => Hello;
  /** The node that this side wants to reach. Undefined if the other side has opened the connection. */
  readonly expected: NodeId | undefined;
  readonly clock: Clock;
  readonly answer: AnswerPeer;
  /** Sent in the hello of a member in a browser page, which has no certificate. */
  readonly token?: string | undefined;
  /**
   * If set, the other side must send a token. This side sends its own hello only after this function has accepted the
   * token.
   */
  readonly admit?: AdmitPeer | undefined;
  /** Called when the channel is up, before it handles a request. */
  readonly onUp?: ((other: Hello, channel: PeerChannel) => void) | undefined;
  /** Called for an unexpected error in `answer`. The sender of the request gets only the message. */
  readonly onDefect: (error: unknown, request: PeerRequest) => void;
}

interface OpenRequest {
  readonly response: Message;
  readonly version: number;
  readonly resolve: (body: unknown) => void;
  readonly reject: (error: Error) => void;
  readonly timer: TimerHandle;
}

/**
 * Each side first accepts the hello of the other side, and then sends and handles requests. If a side breaks this rule,
 * the channel closes, and all its open requests fail with PeerError.
 */
export class PeerChannel {
  /** Resolves with the hello of the other side when both have sent one. Rejects with PeerError. */
  readonly ready: Promise<Hello>;
  /** Resolves with the reason when the channel is closed. */
  readonly closed: Promise<string>;
  readonly #options: PeerChannelOptions;
  readonly #openRequests = new Map<number, OpenRequest>();
  readonly #frames: FrameReader;
  #other: Hello | undefined;
  #lastId = 0;
  #helloTimer: TimerHandle | undefined;
  #sessionTimer: TimerHandle | undefined;
  #hasSessionEnded: (() => boolean) | undefined;
  #stopWatchingRight: (() => void) | undefined;
  #isChecking = false;
  #liveness: Liveness | undefined;
  #isClosed = false;
  #onReady: (other: Hello) => void = () => {};
  #onRefused: (error: Error) => void = () => {};
  #onClosed: (reason: string) => void = () => {};

  constructor(options: PeerChannelOptions) {
    this.#options = options;
    this.ready = new Promise((resolve, reject) => {
      this.#onReady = resolve;
      this.#onRefused = reject;
    });
    // Callers that only wait for `closed` do not handle this rejection.
    this.ready.catch(() => {});
    this.closed = new Promise((resolve) => (this.#onClosed = resolve));
    this.#frames = new FrameReader({
      frameBytesMax: PEER_FRAME_BYTES_MAX,
      onFrame: (bytes, owned) => this.#receive(owned ? bytes : bytes.slice()),
    });
    const { clock, connection } = options;
    this.#helloTimer = clock.setTimeout(
      () => this.#end(`${connection.remoteAddress} did not identify itself`, true),
      HELLO_TIMEOUT_MS,
    );
    connection.start({
      onBytes: (chunk, owned) => this.#onBytes(chunk, owned),
      onDrain: () => {},
      onClose: (cause) => this.#end(cause?.message ?? 'the peer closed the connection', false),
    });
    if (options.admit === undefined) this.#sendHello();
  }

  /** Undefined until the other side has sent its hello. */
  get other(): Hello | undefined {
    return this.#other;
  }

  get isUp(): boolean {
    return this.#other !== undefined && !this.#isClosed;
  }

  /** Rejects with PeerError, after `timeoutMs` at the latest. */
  ask<Request extends Message, Response extends Message>(
    api: PeerApi<Request, Response>,
    body: Input<Request>,
    timeoutMs: number,
  ): Promise<Body<Response>> {
    if (!this.isUp) return Promise.reject(new RequestNotSentError('the peer is not connected'));
    if (this.#openRequests.size >= PEER_REQUESTS_MAX)
      return Promise.reject(
        new RequestNotSentError(
          `${PEER_REQUESTS_MAX} requests to node ${this.#other?.nodeId} are open`,
        ),
      );
    const id = (this.#lastId = (this.#lastId + 1) | 0);
    const head = new Uint8Array(CORRELATION_BYTES + API_BYTES);
    const view = new DataView(head.buffer);
    view.setInt32(0, id);
    view.setInt16(CORRELATION_BYTES, api.request.info.key!);
    view.setInt16(CORRELATION_BYTES + 2, api.version);
    const chunks = [head, ...encode(api.request, api.version, body as never)];
    return new Promise((resolve, reject) => {
      const timer = this.#options.clock.setTimeout(() => {
        this.#openRequests.delete(id);
        reject(new PeerError(`node ${this.#other?.nodeId} did not answer within ${timeoutMs} ms`));
      }, timeoutMs);
      this.#openRequests.set(id, {
        response: api.response,
        version: api.version,
        resolve: resolve as (answer: unknown) => void,
        reject,
        timer,
      });
      this.#send(REQUEST, chunks);
    });
  }

  /** Closes the channel, and sends the reason to the other side. */
  close(reason: string): void {
    this.#end(reason, true);
  }

  #onBytes(chunk: Uint8Array, owned: boolean): void {
    if (this.#isClosed) return;
    this.#liveness?.received();
    try {
      this.#frames.push(chunk, owned);
      const bytesMax =
        this.#options.admit === undefined
          ? BYTES_MAX_BEFORE_HELLO
          : BYTES_MAX_BEFORE_HELLO_WITH_TOKEN;
      if (this.#other === undefined && this.#frames.bufferedBytes > bytesMax)
        this.#end('the first frame is too long for a hello', true);
    } catch (error) {
      this.#end(messageOf(error), true);
    }
  }

  #receive(bytes: Uint8Array): void {
    if (!this.#mayContinue()) return;
    const kind = bytes[0];
    const rest = bytes.subarray(KIND_BYTES);
    if (kind === FAREWELL) return this.#end(reasonIn(rest), false, this.#other === undefined);
    if (this.#isChecking) return this.#end('nothing may follow the hello before its answer', true);
    if (this.#other === undefined)
      return kind === HELLO
        ? this.#receiveHello(rest)
        : this.#end('the first frame must be a hello', true);
    if (kind === PING) return this.#send(PONG, []);
    if (kind === PONG) return;
    if (kind === REQUEST && rest.length >= CORRELATION_BYTES + API_BYTES) return this.#handle(rest);
    if ((kind === RESPONSE || kind === REFUSAL) && rest.length >= CORRELATION_BYTES)
      return this.#settle(kind, rest);
    this.#end(`unexpected frame (kind ${kind}, ${bytes.length} bytes)`, true);
  }

  #receiveHello(bytes: Uint8Array): void {
    const { connection, admit } = this.#options;
    const hello = decodeHello(bytes, { mayHaveToken: admit !== undefined });
    if (hello === undefined)
      return this.#end(`${connection.remoteAddress} did not send a valid hello`, true);
    if (admit === undefined) return this.#welcome(hello);
    this.#isChecking = true;
    admit(hello.token, connection.remoteAddress).then(
      (admission) => this.#decided(hello, admission),
      () => this.#end('the token could not be checked', true),
    );
  }

  #decided(hello: ReceivedHello, admission: Admission): void {
    if (this.#isClosed) return;
    this.#isChecking = false;
    if (!admission.isAdmitted) return this.#end(admission.reason, true, true);
    this.#welcome(hello);
    if (!this.isUp) return;
    this.#sessionTimer = this.#options.clock.setTimeout(
      () => this.#endSession(),
      admission.sessionMs,
    );
    this.#hasSessionEnded = admission.hasEnded;
    this.#stopWatchingRight = admission.onWithdrawn?.((reason) => this.#end(reason, true));
    if (this.#isClosed) this.#stopWatchingRight?.();
  }

  /** Closes the channel if the session of the other side has ended. */
  #mayContinue(): boolean {
    if (!this.#isClosed && this.#hasSessionEnded?.() === true) this.#endSession();
    return !this.#isClosed;
  }

  #endSession(): void {
    this.#end(`the token of node ${this.#other?.nodeId} has ended`, true);
  }

  #sendHello(): void {
    const { self, token } = this.#options;
    this.#send(HELLO, [encodeHello(self(), token)]);
  }

  #welcome({ token: _, ...other }: ReceivedHello): void {
    const { self, expected, clock, connection, admit } = this.#options;
    const refusal = whyRefused(self(), other, expected);
    if (refusal !== undefined) return this.#end(refusal, true, true);
    if (admit !== undefined) this.#sendHello();
    this.#other = other;
    if (this.#helloTimer !== undefined) clock.clearTimeout(this.#helloTimer);
    this.#helloTimer = undefined;
    this.#liveness = new Liveness({
      clock,
      sendPing: () => this.#send(PING, []),
      onDead: () => {
        this.#end(`node ${other.nodeId} has sent nothing for ${PEER_SILENCE_MS_MAX} ms`, false);
        // The peer will not take the bytes that are still buffered for it.
        connection.destroy();
      },
    });
    this.#onReady(other);
    this.#options.onUp?.(other, this);
  }

  #handle(bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    const id = bytes.slice(0, CORRELATION_BYTES);
    const request: PeerRequest = {
      apiKey: view.getInt16(CORRELATION_BYTES),
      apiVersion: view.getInt16(CORRELATION_BYTES + 2),
      body: bytes.subarray(CORRELATION_BYTES + API_BYTES),
    };
    const refuse = (error: unknown): void => {
      // A PeerError is no defect. A member throws it for a request that it is not ready to answer yet.
      if (!(error instanceof PeerError)) this.#options.onDefect(error, request);
      this.#send(REFUSAL, [id, reasonBytes(messageOf(error))]);
    };
    try {
      const answer = this.#options.answer(this.#other!, request);
      if (answer instanceof Promise)
        answer.then((body) => this.#send(RESPONSE, [id, ...body]), refuse);
      else this.#send(RESPONSE, [id, ...answer]);
    } catch (error) {
      refuse(error);
    }
  }

  #settle(kind: number, bytes: Uint8Array): void {
    const id = new DataView(bytes.buffer, bytes.byteOffset).getInt32(0);
    const openRequest = this.#openRequests.get(id);
    // The request has timed out, and nothing waits for the response any more.
    if (openRequest === undefined) return;
    this.#openRequests.delete(id);
    this.#options.clock.clearTimeout(openRequest.timer);
    const body = bytes.subarray(CORRELATION_BYTES);
    if (kind === REFUSAL)
      return openRequest.reject(
        new RequestRefusedError(`node ${this.#other?.nodeId} refused: ${reasonIn(body)}`),
      );
    let answer: unknown;
    try {
      answer = decode(openRequest.response, openRequest.version, body);
    } catch (error) {
      openRequest.reject(new PeerError('the response cannot be decoded', { cause: error }));
      return this.#end(`a response that cannot be decoded: ${String(error)}`, true);
    }
    openRequest.resolve(answer);
  }

  #send(kind: number, chunks: readonly Uint8Array[]): void {
    if (kind === FAREWELL || this.#mayContinue())
      this.#options.connection.send(frame([Uint8Array.of(kind), ...chunks]));
  }

  #end(reason: string, isSent: boolean, isRefusal = false): void {
    if (this.#isClosed) return;
    if (isSent) this.#send(FAREWELL, [reasonBytes(reason)]);
    this.#isClosed = true;
    const { clock, connection } = this.#options;
    if (this.#helloTimer !== undefined) clock.clearTimeout(this.#helloTimer);
    if (this.#sessionTimer !== undefined) clock.clearTimeout(this.#sessionTimer);
    this.#stopWatchingRight?.();
    this.#liveness?.stop();
    connection.close();
    const openRequests = [...this.#openRequests.values()];
    this.#openRequests.clear();
    for (const { timer, reject } of openRequests) {
      clock.clearTimeout(timer);
      reject(new PeerError(`the connection to node ${this.#other?.nodeId} ended: ${reason}`));
    }
    this.#onRefused(isRefusal ? new PeerRefusedError(reason) : new PeerError(reason));
    this.#onClosed(reason);
  }
}

const reasonBytes = (reason: string): Uint8Array =>
  utf8Encode(reason).subarray(0, REASON_BYTES_MAX);
const reasonIn = (bytes: Uint8Array): string => utf8Decode(bytes.subarray(0, REASON_BYTES_MAX));
