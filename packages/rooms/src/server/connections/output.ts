/** Collects what the server says to one page within a turn of the event loop, and sends it as one message. */
import { HEADROOM_BYTES, type Clock, type Connection } from '@odradek/ports';
import { headBytes, writeHead } from '../../wire/frames.ts';
import type { FromServer } from '../../wire/messages.ts';
import type { LogRecord } from '../log/log-record.ts';
import { Later } from '../waiting.ts';

const MESSAGE_BYTES_MAX = 64 * 1024;
/** A longer message gets memory of its own. */
const WORKSPACE_BYTES = 2 * MESSAGE_BYTES_MAX;

/** A part of a message: the head of a frame, bytes behind it, or both. Other pages may get the same bytes. */
interface Piece {
  /** The frame's message in JSON. */
  readonly text: string | undefined;
  readonly bodyBytes: number;
  readonly bytes: Uint8Array | undefined;
  next: Piece | undefined;
}

type Outlet = Pick<Connection, 'send' | 'sendBorrowed'>;

/** What the outputs of a server share. */
export class Outputs {
  readonly clock: Clock;
  readonly #due: Output[] = [];
  readonly #flushing = new Later(() => {
    const due = this.#due;
    for (let at = 0; at < due.length; at++) due[at]!.flush();
    while (due.length > 0) due.pop();
  });
  #workspace: Uint8Array | undefined;
  /** The messages of frames with records, by the id of the request. Most pages use the same few ids. */
  readonly #recordsTexts: (string | undefined)[] = Array.from({ length: 256 });

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** In which one message after the other is put together. */
  get workspace(): Uint8Array {
    return (this.#workspace ??= new Uint8Array(HEADROOM_BYTES + WORKSPACE_BYTES));
  }

  recordsText(id: number): string {
    const texts = this.#recordsTexts;
    const text = texts[id] ?? JSON.stringify({ type: 'records', id } satisfies FromServer);
    if (id < texts.length) texts[id] = text;
    return text;
  }

  flushSoon(output: Output): void {
    this.#due.push(output);
    this.#flushing.request();
  }
}

export class Output {
  /** Whether the page reads too slowly. Senders that can wait do so. The connection resets it. */
  isBlocked = false;
  /** The key of the page's writer. */
  writer: string | undefined;
  sentMs = -Infinity;
  readonly #connection: Outlet;
  readonly #shared: Outputs;
  #first: Piece | undefined;
  #last: Piece | undefined;
  #bytes = 0;
  #isMoreExpected = false;
  #isTogether = false;

  constructor(connection: Outlet, shared: Outputs) {
    this.#connection = connection;
    this.#shared = shared;
  }

  send(message: FromServer): void {
    this.#add(JSON.stringify(message), 0, undefined);
    this.#flushIfFull();
  }

  /** Lets the connection wait for the end of this turn, so that all of it needs one write. */
  expectMore(): void {
    this.#isMoreExpected = true;
  }

  /** Takes whole frames, which nobody changes afterwards. */
  sendFrames(frames: Uint8Array): void {
    this.#add(undefined, 0, frames);
    this.#flushIfFull();
  }

  sendRecord(id: number, record: LogRecord, isPartial?: true): void {
    const { encoded } = record;
    const own =
      record.writer === this.writer ? [[record.offset, record.sequence] as const] : undefined;
    const text = this.#recordsText(id, own, isPartial);
    this.#add(text, encoded.length, encoded);
    this.#flushIfFull();
  }

  sendRecords(id: number, records: readonly LogRecord[], isPartial?: true): void {
    if (records.length === 0) return;
    this.expectMore();
    let bodyBytes = 0;
    let own: (readonly [number, number])[] | undefined;
    for (const { encoded, writer, offset, sequence } of records) {
      bodyBytes += encoded.length;
      if (writer === this.writer) (own ??= []).push([offset, sequence]);
    }
    this.#add(this.#recordsText(id, own, isPartial), bodyBytes, undefined);
    for (const { encoded } of records) this.#add(undefined, 0, encoded);
    this.#flushIfFull();
  }

  complete(id: number, last: LogRecord | undefined, ownSequence: number | undefined): void {
    const text = JSON.stringify({ type: 'records', id, ownSequence } satisfies FromServer);
    this.#add(text, last?.encoded.length ?? 0, last?.encoded);
    this.#flushIfFull();
  }

  together(send: () => void): void {
    this.#isTogether = true;
    try {
      send();
    } finally {
      this.#isTogether = false;
    }
    this.#flushIfFull();
  }

  flush(): void {
    if (this.#first === undefined) return;
    const connection = this.#connection;
    // A connection may keep or reuse what `send` gives it, so it never gets the shared bytes themselves.
    const isBorrowed =
      connection.sendBorrowed !== undefined &&
      !this.#isMoreExpected &&
      this.#bytes <= WORKSPACE_BYTES;
    const message = isBorrowed ? this.#shared.workspace : new Uint8Array(this.#bytes);
    let at = isBorrowed ? HEADROOM_BYTES : 0;
    for (let piece: Piece | undefined = this.#first; piece !== undefined; piece = piece.next) {
      if (piece.text !== undefined) at = writeHead(message, at, piece.text, piece.bodyBytes);
      if (piece.bytes === undefined) continue;
      message.set(piece.bytes, at);
      at += piece.bytes.length;
    }
    this.#first = this.#last = undefined;
    this.#bytes = 0;
    this.#isMoreExpected = false;
    this.sentMs = this.#shared.clock.monotonicMs();
    if (!(isBorrowed ? connection.sendBorrowed!(message, at) : connection.send([message])))
      this.isBlocked = true;
  }

  #recordsText(
    id: number,
    own: readonly (readonly [number, number])[] | undefined,
    isPartial: boolean | undefined,
  ): string {
    return own || isPartial
      ? JSON.stringify({ type: 'records', id, own, isPartial } satisfies FromServer)
      : this.#shared.recordsText(id);
  }

  #add(text: string | undefined, bodyBytes: number, bytes: Uint8Array | undefined): void {
    const piece: Piece = { text, bodyBytes, bytes, next: undefined };
    if (this.#last !== undefined) this.#last.next = piece;
    else {
      this.#first = piece;
      this.#shared.flushSoon(this);
    }
    this.#last = piece;
    this.#bytes += (text === undefined ? 0 : headBytes(text)) + (bytes?.length ?? 0);
  }

  #flushIfFull(): void {
    if (this.#bytes >= MESSAGE_BYTES_MAX && !this.#isTogether) this.flush();
  }
}
