/** Buffers the responses and watch notifications for one ZooKeeper client, so that several can be sent in one write. */
import type { Connection } from '@odradek/ports';
import type { QuorumMember } from '@odradek/quorum';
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
  #isScheduled = false;

  constructor(
    connection: Connection,
    quorum: Pick<QuorumMember, 'appliedOffset'>,
    onSent: () => void,
  ) {
    this.#connection = connection;
    this.#quorum = quorum;
    this.#onSent = onSent;
  }

  get unsentBytes(): number {
    return this.#connection.bufferedBytes + this.writer.length;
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
