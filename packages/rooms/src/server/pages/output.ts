/** Collects what the server says to one page within a turn of the event loop, and sends it as one message. */
import type { Clock, Connection } from '@odradek/ports';
import { headBytes, writeHead } from '../../wire/frames.ts';
import type { FromServer } from '../../wire/messages.ts';
import type { LogRecord } from '../log/log-record.ts';

const MESSAGE_BYTES_MAX = 64 * 1024;
const NO_RECORDS: readonly LogRecord[] = [];
const SETTLED = Promise.resolve();

interface Unsent {
  /** The message in JSON. */
  readonly text: string;
  readonly records: readonly LogRecord[];
  readonly bodyBytes: number;
}

export class Output {
  /** Whether the page reads too slowly. Senders that can wait do so. The connection resets it. */
  isBlocked = false;
  /** The key of the page's writer. */
  writer: string | undefined;
  sentMs = -Infinity;
  readonly #connection: Connection;
  readonly #clock: Clock;
  /** Undefined between messages. A new empty array for each page would be garbage that outlives many collections. */
  #frames: Unsent[] | undefined;
  #bytes = 0;

  constructor(connection: Connection, clock: Clock) {
    this.#clock = clock;
    this.#connection = connection;
  }

  send(message: FromServer): void {
    this.#add({ text: JSON.stringify(message), records: NO_RECORDS, bodyBytes: 0 });
  }

  /** The caller must not change `records` afterwards. */
  sendRecords(id: number, records: readonly LogRecord[]): void {
    if (records.length === 0) return;
    let bodyBytes = 0;
    let own: (readonly [number, number])[] | undefined;
    for (const { encoded, writer, offset, sequence } of records) {
      bodyBytes += encoded.length;
      if (writer === this.writer) (own ??= []).push([offset, sequence]);
    }
    const text =
      own === undefined
        ? `{"type":"records","id":${id}}`
        : JSON.stringify({ type: 'records', id, own } satisfies FromServer);
    this.#add({ text, records, bodyBytes });
  }

  readonly flush = (): void => {
    if (this.#frames === undefined) return;
    // Other pages get the same records, and a connection may reuse what it is given. So this is always a copy.
    const message = new Uint8Array(this.#bytes);
    let at = 0;
    for (const { text, records, bodyBytes } of this.#frames) {
      at = writeHead(message, at, text, bodyBytes);
      for (const { encoded } of records) {
        message.set(encoded, at);
        at += encoded.length;
      }
    }
    this.#frames = undefined;
    this.#bytes = 0;
    this.sentMs = this.#clock.monotonicMs();
    if (!this.#connection.send([message])) this.isBlocked = true;
  };

  #add(frame: Unsent): void {
    if (this.#frames === undefined) {
      this.#frames = [frame];
      void SETTLED.then(this.flush);
    } else this.#frames.push(frame);
    this.#bytes += headBytes(frame.text) + frame.bodyBytes;
    if (this.#bytes >= MESSAGE_BYTES_MAX) this.flush();
  }
}
