/** Collects what the server says to one page within a turn of the event loop, and sends it as one message. */
import { HEADROOM_BYTES, type Clock, type Connection } from '@odradek/ports';
import { frameHead, headBytes, writeHead } from '../../wire/frames.ts';
import type { FromServer } from '../../wire/messages.ts';
import type { HighTime } from '../log/high-time.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { SentRecord } from '../readers/recipient.ts';
import { Later } from '../waiting.ts';

const MESSAGE_BYTES_MAX = 64 * 1024;
/** A longer message gets memory of its own. */
const WORKSPACE_BYTES = 2 * MESSAGE_BYTES_MAX;

/** Most pages give their requests the same few ids. */
const SHARED_HEADS = 64;

/** A part of a message: the head of a frame, bytes behind it, or both. Other pages may get the same bytes. */
interface Piece {
  /** The frame's message in JSON, or a result of `frameHead`. */
  readonly head: string | Uint8Array | undefined;
  readonly bodyBytes: number;
  readonly bytes: Uint8Array | undefined;
  next: Piece | undefined;
}

type Outlet = Pick<Connection, 'send' | 'sendBorrowed'>;

/** What the outputs of a server share. */
export class Outputs {
  readonly clock: Clock;
  /** The heads of frames with records, by the id of the request. */
  readonly recordHeads: readonly Uint8Array[] = Array.from({ length: SHARED_HEADS }, (_, id) =>
    frameHead({ type: 'records', id }),
  );
  /** In which one message after the other is put together. */
  workspace: Uint8Array | undefined;
  readonly #highTime: HighTime;
  readonly #due: Output[] = [];
  readonly #flushing = new Later(() => {
    const due = this.#due;
    const nowMs = this.clock.monotonicMs();
    for (let at = 0; at < due.length; at++) due[at]!.flush(nowMs);
    while (due.length > 0) due.pop();
  });

  constructor(clock: Clock, highTime: HighTime) {
    this.clock = clock;
    this.#highTime = highTime;
  }

  /** As `HighTime.boundMs`. It looks at the clock once in a turn. */
  get boundMs(): number {
    return this.#highTime.boundMs(this.#due.length === 0);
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
  /** In whole milliseconds, which need no object of their own. */
  sentMs: number | undefined;
  readonly #connection: Outlet;
  readonly #shared: Outputs;
  #first: Piece | undefined;
  #last: Piece | undefined;
  #bytes = 0;
  #isMoreExpected = false;
  #isTogether = false;
  /** In seconds, which need no object of their own. */
  #toldBound = 0;

  constructor(connection: Outlet, shared: Outputs) {
    this.#connection = connection;
    this.#shared = shared;
  }

  /** A text is a message in JSON. */
  send(message: FromServer | string): void {
    this.#add(typeof message === 'string' ? message : JSON.stringify(message), 0, undefined);
  }

  /** For senders that go on in a promise. The connection then waits for the end of this turn, and needs only one write. */
  expectMore(): void {
    this.#isMoreExpected = true;
  }

  /** Takes whole frames, which nobody changes afterwards. */
  sendFrames(frames: Uint8Array): void {
    this.#add(undefined, 0, frames);
  }

  sendRecord(id: number, record: SentRecord, isPartial?: true): void {
    const { encoded } = record;
    const own =
      record.writer === this.writer ? [[record.offset, record.sequence] as const] : undefined;
    const highMs = this.newBoundMs(isPartial ? undefined : record.timestampMs);
    this.#add(this.#recordsHead(id, own, isPartial, highMs), encoded.length, encoded);
  }

  sendRecords(id: number, records: readonly SentRecord[], isPartial?: true): void {
    if (records.length === 0) return;
    let bodyBytes = 0;
    let own: (readonly [number, number])[] | undefined;
    for (const { encoded, writer, offset, sequence } of records) {
      bodyBytes += encoded.length;
      if (writer === this.writer) (own ??= []).push([offset, sequence]);
    }
    this.together(() => {
      this.#add(this.#recordsHead(id, own, isPartial, this.newBoundMs()), bodyBytes, undefined);
      for (const { encoded } of records) this.#add(undefined, 0, encoded);
    });
  }

  complete(id: number, last: LogRecord | undefined, ownSequence: number | undefined): void {
    const highMs = this.newBoundMs();
    const text = JSON.stringify({ type: 'records', id, ownSequence, highMs } satisfies FromServer);
    this.#add(text, last?.encoded.length ?? 0, last?.encoded);
  }

  /**
   * The time bound, which the caller must send. Undefined if the page knows it, or can read it from the time of its new position,
   * as it nearly always can from a live record.
   */
  newBoundMs(positionMs = 0): number | undefined {
    const { boundMs } = this.#shared;
    const second = Math.floor(boundMs / 1000);
    if (second <= this.#toldBound || second === Math.floor(positionMs / 1000)) return undefined;
    this.#toldBound = second;
    return boundMs;
  }

  together(send: () => void): void {
    const wasTogether = this.#isTogether;
    this.#isTogether = true;
    try {
      send();
    } finally {
      this.#isTogether = wasTogether;
    }
    if (this.#bytes >= MESSAGE_BYTES_MAX && !wasTogether) this.flush();
  }

  flush(nowMs = this.#shared.clock.monotonicMs()): void {
    if (this.#first === undefined) return;
    const connection = this.#connection;
    // A connection may keep or reuse what `send` gives it, so it never gets the shared bytes themselves.
    const isBorrowed =
      connection.sendBorrowed !== undefined &&
      !this.#isMoreExpected &&
      this.#bytes <= WORKSPACE_BYTES;
    const message = isBorrowed
      ? (this.#shared.workspace ??= new Uint8Array(HEADROOM_BYTES + WORKSPACE_BYTES))
      : new Uint8Array(this.#bytes);
    let at = isBorrowed ? HEADROOM_BYTES : 0;
    for (let piece: Piece | undefined = this.#first; piece !== undefined; piece = piece.next) {
      if (piece.head !== undefined) at = writeHead(message, at, piece.head, piece.bodyBytes);
      if (piece.bytes === undefined) continue;
      message.set(piece.bytes, at);
      at += piece.bytes.length;
    }
    this.#first = this.#last = undefined;
    this.#bytes = 0;
    this.#isMoreExpected = false;
    this.sentMs = Math.floor(nowMs);
    if (!(isBorrowed ? connection.sendBorrowed!(message, at) : connection.send([message])))
      this.isBlocked = true;
  }

  #recordsHead(
    id: number,
    own: readonly (readonly [number, number])[] | undefined,
    isPartial: boolean | undefined,
    highMs: number | undefined,
  ): Piece['head'] {
    const shared = own || isPartial || highMs ? undefined : this.#shared.recordHeads[id];
    return (
      shared ?? JSON.stringify({ type: 'records', id, own, isPartial, highMs } satisfies FromServer)
    );
  }

  #add(head: Piece['head'], bodyBytes: number, bytes: Uint8Array | undefined): void {
    const piece: Piece = { head, bodyBytes, bytes, next: undefined };
    if (this.#last !== undefined) this.#last.next = piece;
    else {
      this.#first = piece;
      this.#shared.flushSoon(this);
    }
    this.#last = piece;
    this.#bytes += typeof head === 'string' ? headBytes(head) : (head?.length ?? 0);
    this.#bytes += bytes?.length ?? 0;
    if (this.#bytes >= MESSAGE_BYTES_MAX && !this.#isTogether) this.flush();
  }
}
