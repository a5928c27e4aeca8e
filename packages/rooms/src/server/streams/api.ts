/** A room of one topic of events as a stream, with the meanings of the Durable Streams protocol, but without HTTP. */
import type { User } from '../../app/rules.ts';
import type { StreamProducer } from '../log/log-record.ts';
import type { StreamProblem } from '../../wire/stream-problem.ts';

export type { StreamProblem } from '../../wire/stream-problem.ts';

export type { StreamProducer };

/** Of one request. Each is an object in memory, and a record with a key and headers. */
export const MESSAGES_MAX = 10_000;

export interface StreamErrorFacts {
  /** Of a closed stream. */
  readonly tail?: string;
  /** The producer's current one. */
  readonly epoch?: number;
  readonly expectedSequence?: number;
  readonly receivedSequence?: number;
  readonly retryAfterMs?: number;
}

/** Its message is for the user. */
export class StreamError extends Error {
  override readonly name = 'StreamError';
  readonly problem: StreamProblem;
  readonly facts: StreamErrorFacts;

  constructor(problem: StreamProblem, message: string, facts: StreamErrorFacts = {}) {
    super(message);
    this.problem = problem;
    this.facts = facts;
  }
}

export interface StreamExpiry {
  /** The stream is deleted when nobody has read or written it for so long. */
  readonly ttlSeconds?: number | undefined;
  readonly expiresAtMs?: number | undefined;
}

export interface StreamInfo extends StreamExpiry {
  readonly contentType: string;
  /** The offset behind the last message. */
  readonly tail: string;
  readonly isClosed: boolean;
}

export interface ForkRequest {
  /** In the same topic. */
  readonly room: string;
  /** By default the tail. */
  readonly offset: string | undefined;
  /** So many messages of JSON behind the offset, or bytes of the next message, are inherited too. */
  readonly subOffset: number;
}

export interface CreateRequest extends StreamExpiry {
  readonly contentType: string | undefined;
  /** Gets the stream's content type, which the request need not name. */
  messages(contentType: string): readonly Uint8Array[] | Promise<readonly Uint8Array[]>;
  readonly closes: boolean;
  readonly fork?: ForkRequest | undefined;
}

export interface AppendRequest {
  /** Ignored without messages. */
  readonly contentType: string;
  /** At most `MESSAGES_MAX`. For JSON, each must be valid. */
  readonly messages: readonly Uint8Array[];
  readonly closes: boolean;
  /** Must be greater than the last one of the stream. */
  readonly seq?: string | undefined;
  readonly producer?: StreamProducer | undefined;
}

export interface Appended {
  readonly tail: string;
  readonly isClosed: boolean;
  readonly isDuplicate: boolean;
  /** With the highest sequence number that was accepted. */
  readonly producer: StreamProducer | undefined;
}

export interface StreamChunk {
  readonly info: StreamInfo;
  /** The messages one after the other, or as an array of JSON. Other readers may get the same bytes. */
  readonly body: Uint8Array;
  readonly count: number;
  /** The number of its records that are no JSON or cannot be migrated. A peer of an earlier release does not count them. */
  readonly leftOut?: number;
  /** The offset of the next read. */
  readonly next: string;
  readonly isUpToDate: boolean;
}

export interface ReadOptions {
  /** Without messages the read waits so long for some, unless the stream is closed. */
  readonly waitMs?: number;
  /** Awaited before about so many bytes are read into memory. Each call replaces the last. With 0 it must not reject. */
  readonly reserve?: (bytes: number) => Promise<void>;
}

/** One request of one user. Each function rejects only with `StreamError`. */
export interface StreamVisit {
  /** Whether the app lets anybody have the room's records from a cache. */
  readonly isPublic: boolean;
  /** The version in which `read` gives the messages. */
  readonly version: number;
  describe(): Promise<StreamInfo>;
  /**
   * Reads from an offset, '-1' or 'now'. The caller passes the result on at once, because the user's right was
   * checked for this moment.
   */
  read(offset: string, options?: ReadOptions): Promise<StreamChunk>;
  /** To be called before a body is parsed. Throws if the user has had too much parsed lately. */
  receive(bodyBytes: number): void;
  create(request: CreateRequest): Promise<StreamInfo & { readonly isNew: boolean }>;
  append(request: AppendRequest): Promise<Appended>;
  delete(): Promise<void>;
  /** Every visit needs this. A read that waits rejects. */
  end(): void;
}

export interface VisitOptions {
  readonly topic: string;
  readonly room: string;
  /** The version of the topic that the client reads or writes. By default it reads the server's, and writes 1. */
  readonly version?: number | undefined;
  /** Called at the start and again after a `recheck`. It limits its own time, and checks the user. */
  readonly identify: () => Promise<
    { readonly user: User; readonly expiresAtMs?: number | undefined } | undefined
  >;
  /** Those who wait count against the user's `connections`. */
  readonly purpose: 'write' | 'read' | 'wait';
}

export interface RoomStreams {
  /** Resolves if the user may read the room, and the app has opened it. Rejects with `StreamError`. */
  visit(options: VisitOptions): Promise<StreamVisit>;
  /** When expired streams are next looked for, on the wall clock. A host that stops the server starts it again by then. */
  nextSweepMs(): Promise<number | undefined>;
}

/** A content type without its parameters. */
export const mediaTypeOf = (contentType: string): string =>
  contentType.split(';', 1)[0]!.trim().toLowerCase();

export const isJsonType = (contentType: string): boolean =>
  mediaTypeOf(contentType) === 'application/json';
