/** Collects what the server says to one page within a turn of the event loop, and sends it as one message. */
import type { Connection } from '@odradek/ports';
import { frameHead } from '../../wire/frames.ts';
import type { FromServer } from '../../wire/messages.ts';
import { joined } from '../../wire/records.ts';
import type { LogRecord } from '../log/log-record.ts';

const MESSAGE_BYTES_MAX = 64 * 1024;

export class Output {
  /** Whether the page reads too slowly. Senders that can wait do so. The connection resets it. */
  isBlocked = false;
  /** The key of the page's writer. */
  writer: string | undefined;
  readonly #connection: Connection;
  #chunks: Uint8Array[] = [];
  #bytes = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  send(message: FromServer): void {
    this.#add([frameHead(message)]);
  }

  sendRecords(id: number, records: readonly LogRecord[]): void {
    if (records.length === 0) return;
    let bytes = 0;
    let own: (readonly [number, number])[] | undefined;
    for (const { encoded, writer, offset, sequence } of records) {
      bytes += encoded.length;
      if (writer === this.writer) (own ??= []).push([offset, sequence]);
    }
    const head = frameHead({ type: 'records', id, ...(own && { own }) }, bytes);
    this.#add([head, ...records.map(({ encoded }) => encoded)]);
  }

  readonly flush = (): void => {
    if (this.#chunks.length === 0) return;
    // Other pages get the same records, and a connection may reuse what it is given. So this is always a copy.
    const message = joined(this.#chunks);
    this.#chunks = [];
    this.#bytes = 0;
    if (!this.#connection.send([message])) this.isBlocked = true;
  };

  #add(chunks: readonly Uint8Array[]): void {
    if (this.#chunks.length === 0) void Promise.resolve().then(this.flush);
    for (const chunk of chunks) {
      this.#chunks.push(chunk);
      this.#bytes += chunk.length;
    }
    if (this.#bytes >= MESSAGE_BYTES_MAX) this.flush();
  }
}
