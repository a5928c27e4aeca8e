/** Buffers the responses and watch notifications for one ZooKeeper client, so that several can be sent in one write. */
import type { Connection } from '@odradek/ports';
import type { QuorumMember } from '@odradek/quorum';
import { ALL_UNSENT_BYTES_MAX, MODEST_UNSENT_BYTES_MAX, UNSENT_BYTES_MAX } from '../limits.ts';
import { Code, Xid, type EventType } from '../wire/codes.ts';
import { JuteWriter } from '../wire/jute.ts';

/** Length, xid, zxid and error code. */
const HEADER_BYTES = 20;
/** The session state in a watch event. ZooKeeper calls it SyncConnected. */
const CONNECTED = 3;
const FLUSH_BYTES = 256 * 1024;

export class Output {
  readonly writer = new JuteWriter();
  /** Whether the client reads more slowly than the server writes. No further requests are answered then. */
  isBlocked = false;
  readonly #connection: Connection;
  readonly #quorum: Pick<QuorumMember, 'appliedOffset'>;
  readonly #onSent: () => void;
  readonly #all: { bytes: number };
  /** The share of this connection in `#all`. */
  #countedBytes = 0;
  #isScheduled = false;
  #isClosed = false;

  constructor(
    connection: Connection,
    quorum: Pick<QuorumMember, 'appliedOffset'>,
    allUnsent: { bytes: number },
    onSent: () => void,
  ) {
    this.#all = allUnsent;
    this.#connection = connection;
    this.#quorum = quorum;
    this.#onSent = onSent;
  }

  /** The client has too much to read, or it has more than a little while all clients together have too much. */
  get isOverLimit(): boolean {
    const bytes = this.#connection.bufferedBytes + this.writer.length;
    return (
      bytes > (this.#all.bytes > ALL_UNSENT_BYTES_MAX ? MODEST_UNSENT_BYTES_MAX : UNSENT_BYTES_MAX)
    );
  }

  /** Returns the position that `endResponse` needs. The zxid in the header is the last change in this server's tree. */
  beginResponse(xid: number, zxid = this.#quorum.appliedOffset - 1): number {
    const start = this.writer.beginFrame();
    this.writer.int(xid);
    this.writer.long(zxid);
    this.writer.int(Code.ok);
    return start;
  }

  endResponse(start: number, code: number): void {
    const { writer } = this;
    if (code !== Code.ok) {
      writer.truncate(start + HEADER_BYTES);
      writer.patchInt(start + HEADER_BYTES - 4, code);
    }
    writer.endFrame(start);
    this.#onSent();
    if (writer.length >= FLUSH_BYTES) this.flush();
    else this.#flushSoon();
  }

  event(type: EventType, path: string, zxid: number): void {
    const start = this.beginResponse(Xid.notification, zxid);
    this.writer.int(type);
    this.writer.int(CONNECTED);
    this.writer.string(path);
    this.endResponse(start, Code.ok);
  }

  flush(): void {
    if (this.writer.length > 0 && !this.#connection.send([this.writer.take()]))
      this.isBlocked = true;
    if (this.isBlocked) this.#count(this.#connection.bufferedBytes);
  }

  drained(): void {
    this.isBlocked = false;
    this.#count(0);
  }

  closed(): void {
    this.#count(0);
    this.#isClosed = true;
  }

  #count(bytes: number): void {
    if (this.#isClosed) return;
    this.#all.bytes += bytes - this.#countedBytes;
    this.#countedBytes = bytes;
  }

  #flushSoon(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void Promise.resolve().then(() => {
      this.#isScheduled = false;
      this.flush();
    });
  }
}
