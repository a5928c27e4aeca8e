/**
 * Executes the requests of one ZooKeeper client in the order in which they arrive. Writes are pipelined: each is
 * forwarded to the leader of the metadata quorum without waiting for the responses to earlier writes. A read waits for
 * earlier writes. A write waits for earlier reads, which must not see its result.
 */
import type { WorkSlices } from '@odradek/ports';
import type { Reader } from '@odradek/protocol';
import type { Answer } from '../leader/calls.ts';
import type { ShortLivedCopies } from '../wire/short-lived.ts';
import { LEADER_OP_CODES } from '../wire/write-requests.ts';
import { juteReader } from '../wire/jute.ts';

export interface RequestHandlers {
  /** False while the server must not respond. Call `advance` when that may have changed. */
  mayRespond(): boolean;
  answerLocally(xid: number, opCode: number, body: Reader): void;
  /** `request` begins with the operation code. */
  forward(opCode: number, request: Uint8Array, onAnswer: (answer: Answer) => void): void;
  respond(xid: number, opCode: number, answer: Answer): void;
  /** Called for each response, with the time at which its request arrived. */
  answered(receivedAtMs: number): void;
  failed(error: unknown): void;
}

/** The requests of all clients of a server that wait for their response. */
export interface Outstanding {
  requests: number;
  bytes: number;
}

interface Queued {
  readonly xid: number;
  readonly opCode: number;
  readonly frame: Uint8Array;
  readonly receivedAtMs: number;
  readonly isForLeader: boolean;
  answer: Answer | undefined;
}

const XID_BYTES = 4;
const HEADER_BYTES = 8;

export class RequestQueue {
  readonly #handlers: RequestHandlers;
  readonly #outstanding: Outstanding;
  readonly #copies: ShortLivedCopies;
  readonly #work: WorkSlices;
  #queued: Queued[] = [];
  /** The index of the first request without a response. */
  #first = 0;
  /** The requests from `#first` up to this index are at the leader. */
  #forwardedEnd = 0;

  constructor(
    handlers: RequestHandlers,
    outstanding: Outstanding,
    copies: ShortLivedCopies,
    work: WorkSlices,
  ) {
    this.#work = work;
    this.#copies = copies;
    this.#handlers = handlers;
    this.#outstanding = outstanding;
  }

  get length(): number {
    return this.#queued.length - this.#first;
  }

  /** `frame` is valid only during the call. Throws MalformedFrame if it has no header. */
  add(frame: Uint8Array, receivedAtMs: number): void {
    const reader = juteReader(frame);
    const xid = reader.int32();
    const opCode = reader.int32();
    const isForLeader = LEADER_OP_CODES.has(opCode);
    if (!isForLeader && this.length === 0 && this.#handlers.mayRespond()) {
      this.#handlers.answerLocally(xid, opCode, reader);
      return this.#handlers.answered(receivedAtMs);
    }
    this.#queued.push({
      xid,
      opCode,
      frame: this.#copies.of(frame),
      receivedAtMs,
      isForLeader,
      answer: undefined,
    });
    this.#outstanding.requests += 1;
    this.#outstanding.bytes += frame.length;
    this.#forwardWrites();
  }

  /** Sends all responses that are due, now or in the client's next turns. */
  advance(): void {
    this.#work.run(this.#step);
  }

  readonly #step = (): boolean => {
    try {
      const hasAnswered = this.#answerFirst();
      if (this.#first * 2 >= this.#queued.length) this.#dropAnswered();
      return hasAnswered;
    } catch (error) {
      this.#handlers.failed(error);
      return false;
    }
  };

  #answerFirst(): boolean {
    const handlers = this.#handlers;
    const request = this.#queued[this.#first];
    if (request === undefined) return false;
    const { xid, opCode, frame, answer } = request;
    if ((request.isForLeader && answer === undefined) || !handlers.mayRespond()) return false;
    this.#removeFirst();
    if (answer !== undefined) handlers.respond(xid, opCode, answer);
    else handlers.answerLocally(xid, opCode, juteReader(frame.subarray(HEADER_BYTES)));
    handlers.answered(request.receivedAtMs);
    this.#forwardWrites();
    return true;
  }

  #dropAnswered(): void {
    if (this.#first === 0) return;
    this.#queued = this.#queued.slice(this.#first);
    this.#forwardedEnd -= this.#first;
    this.#first = 0;
  }

  /** Drops all requests, because the connection has closed. */
  clear(): void {
    while (this.length > 0) this.#removeFirst();
  }

  #removeFirst(): void {
    this.#outstanding.requests -= 1;
    this.#outstanding.bytes -= this.#queued[this.#first]!.frame.length;
    this.#first += 1;
    this.#forwardedEnd = Math.max(this.#forwardedEnd, this.#first);
  }

  #forwardWrites(): void {
    while (this.#queued[this.#forwardedEnd]?.isForLeader === true) {
      const request = this.#queued[this.#forwardedEnd++]!;
      this.#handlers.forward(request.opCode, request.frame.subarray(XID_BYTES), (answer) => {
        request.answer = answer;
        this.advance();
      });
    }
  }
}
