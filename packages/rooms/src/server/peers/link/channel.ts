/** One of the conversations on a link. It sends only as much as its reader has room for, so it holds up no other. */
import { TransportError, type Connection, type ConnectionHandler } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { joined } from '@odradek/ports/joined';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { MESSAGE_BYTES_MAX } from './api.ts';
import { Kind, NO_BODY, type Frame } from './frames.ts';
import type { Holder, LinkMemory } from './link-memory.ts';

const PIECE_BYTES = 64 * 1024;
const CREDIT_BYTES = 64 * 1024;
export const WINDOW_BYTES = 4 * CREDIT_BYTES;
/** So that the number of tiny messages is limited, too. */
const BYTES_PER_PIECE = 64;
/** For a sender that ignores the result of `send`. */
const UNSENT_BYTES_MAX = 2 * MESSAGE_BYTES_MAX;
const REASON_LENGTH_MAX = 500;

const costOf = ({ body }: Frame): number => body.length + BYTES_PER_PIECE;

/** The link, as its channels see it. */
export interface Carrier {
  readonly remoteAddress: string;
  readonly memory: LinkMemory;
  /** If not, it calls `sendQueued` when it has. */
  hasRoomFor(channel: Channel): boolean;
  write(frame: Frame): void;
  forget(channel: Channel): void;
  /** A handler has thrown. */
  report(error: unknown): void;
}

export class Channel implements Connection, Holder {
  readonly id: number;
  bufferedBytes = 0;
  heldBytes = 0;
  readonly #carrier: Carrier;
  #handler: ConnectionHandler | undefined;
  #unsent: Frame[] = [];
  /** Of the first unsent message. Its last piece keeps all of it in memory. */
  #writtenBytes = 0;
  #unread: Frame[] = [];
  #unreadBytes = 0;
  /** Of the message that is being received. */
  #pieces: Uint8Array[] = [];
  #piecesBytes = 0;
  #ownCredit = WINDOW_BYTES;
  #otherCredit = WINDOW_BYTES;
  /** Read, and not given back as credit yet. */
  #readBytes = 0;
  #isPaused = false;
  #isDelivering = false;
  #owesDrain = false;
  /** 'ended': the link has forgotten it. 'closed': the handler knows that. */
  #phase: 'open' | 'closing' | 'ended' | 'closed' = 'open';
  #cause: Error | undefined;

  constructor(carrier: Carrier, id: number) {
    this.#carrier = carrier;
    this.id = id;
  }

  get remoteAddress(): string {
    return this.#carrier.remoteAddress;
  }

  start(handler: ConnectionHandler): void {
    if (this.#handler !== undefined) throw new Error('the channel has been started already');
    this.#handler = handler;
    this.#deliverSoon();
  }

  send(chunks: readonly Uint8Array[]): boolean {
    if (this.#phase !== 'open') return false;
    const message = joined(chunks);
    if (message.length > MESSAGE_BYTES_MAX || this.bufferedBytes > UNSENT_BYTES_MAX) {
      this.fail('too many bytes were sent at once');
      return false;
    }
    let rest = message;
    for (; rest.length > PIECE_BYTES; rest = rest.subarray(PIECE_BYTES))
      this.#queue(Kind.piece, rest.subarray(0, PIECE_BYTES));
    this.#queue(Kind.lastPiece, rest);
    this.#write();
    if (this.#phase !== 'open') return false;
    this.#owesDrain ||= this.bufferedBytes > PIECE_BYTES;
    return !this.#owesDrain;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#deliverSoon();
  }

  close(): void {
    if (this.#phase !== 'open') return this.#dropUnread();
    this.#phase = 'closing';
    this.#dropUnread();
    this.#write();
  }

  destroy(): void {
    this.#abort('the other end has dropped the channel', undefined);
  }

  /** Both ends get a cause. */
  fail(reason: string): void {
    this.#abort(reason, new TransportError(reason));
  }

  evict(reason: string): void {
    // Its reader must not take the end for a clean one.
    if (this.#phase === 'ended') this.#cause ??= new TransportError(reason);
    this.fail(reason);
  }

  /** Without a word to the other end. A failure does not wait for a reader that has paused. */
  end(cause: Error | undefined): void {
    if (!this.#isOnLink) return;
    [this.#phase, this.#cause, this.#unsent, this.bufferedBytes] = ['ended', cause, [], 0];
    this.#writtenBytes = 0;
    if (cause !== undefined) this.#dropUnread();
    this.#account();
    this.#carrier.forget(this);
    this.#deliverSoon();
  }

  /** Throws if the other end breaks the rules. */
  receive(frame: Frame): void {
    if (frame.kind === Kind.close) return this.end(undefined);
    if (frame.kind === Kind.fail) return this.end(new TransportError(utf8Decode(frame.body)));
    if (frame.kind === Kind.credit) {
      this.#ownCredit += CREDIT_BYTES;
      if (this.#ownCredit > WINDOW_BYTES) throw new Error('a channel got too much credit');
      return this.sendQueued();
    }
    if (this.#otherCredit <= 0) throw new Error('a channel has sent without credit');
    this.#otherCredit -= costOf(frame);
    // If both ends close with bytes left to send, each needs the other's credit.
    if (this.#phase === 'closing') return this.#credit(frame);
    this.#unread.push(frame);
    this.#unreadBytes += costOf(frame);
    this.#deliver();
    this.#account();
  }

  sendQueued(): void {
    this.#write();
    if (!this.#owesDrain || this.bufferedBytes > 0 || this.#phase !== 'open') return;
    this.#owesDrain = false;
    try {
      this.#handler?.onDrain();
    } catch (error) {
      this.blame(error);
    }
  }

  /** What the user of one channel throws must not end the others. */
  blame(error: unknown): void {
    this.#carrier.report(error);
    this.fail(messageOf(error));
  }

  get #isOnLink(): boolean {
    return this.#phase === 'open' || this.#phase === 'closing';
  }

  /** It may evict this channel. */
  #account(): void {
    const before = this.heldBytes;
    this.heldBytes =
      this.bufferedBytes + this.#writtenBytes + this.#unreadBytes + this.#piecesBytes;
    if (this.heldBytes !== before) this.#carrier.memory.add(this, this.heldBytes - before);
  }

  #queue(kind: Kind, body: Uint8Array): void {
    const frame = { kind, channel: this.id, body };
    this.#unsent.push(frame);
    this.bufferedBytes += costOf(frame);
  }

  #write(): void {
    while (this.#unsent.length > 0 && this.#ownCredit > 0 && this.#carrier.hasRoomFor(this)) {
      const frame = this.#unsent.shift()!;
      this.#ownCredit -= costOf(frame);
      this.bufferedBytes -= costOf(frame);
      this.#writtenBytes = frame.kind === Kind.piece ? this.#writtenBytes + costOf(frame) : 0;
      this.#carrier.write(frame);
    }
    this.#account();
    if (this.#phase !== 'closing' || this.#unsent.length > 0) return;
    this.#tell(Kind.close);
    this.end(undefined);
  }

  #tell(kind: Kind, body: Uint8Array = NO_BODY): void {
    if (this.#isOnLink) this.#carrier.write({ kind, channel: this.id, body });
  }

  #abort(reason: string, cause: Error | undefined): void {
    this.#tell(Kind.fail, utf8Encode(reason.slice(0, REASON_LENGTH_MAX)));
    this.end(cause);
    this.#dropUnread();
  }

  #dropUnread(): void {
    for (const frame of this.#unread.splice(0)) this.#credit(frame);
    [this.#unreadBytes, this.#pieces, this.#piecesBytes] = [0, [], 0];
    this.#account();
    this.#deliverSoon();
  }

  #credit(frame: Frame): void {
    this.#readBytes += costOf(frame);
    for (; this.#readBytes >= CREDIT_BYTES; this.#readBytes -= CREDIT_BYTES) {
      this.#otherCredit += CREDIT_BYTES;
      this.#tell(Kind.credit);
    }
  }

  /** No handler is called from within a call of its own user. */
  #deliverSoon(): void {
    if (this.#unread.length > 0 || this.#phase === 'ended')
      void Promise.resolve().then(() => this.#deliver());
  }

  #deliver(): void {
    const handler = this.#handler;
    if (handler === undefined || this.#isDelivering) return;
    this.#isDelivering = true;
    try {
      while (!this.#isPaused && this.#unread.length > 0) this.#read(this.#unread.shift()!, handler);
      if (this.#phase !== 'ended' || this.#unread.length > 0) return;
      [this.#phase, this.#pieces, this.#piecesBytes] = ['closed', [], 0];
      handler.onClose(this.#cause);
    } catch (error) {
      this.blame(error);
    } finally {
      this.#isDelivering = false;
      this.#account();
    }
  }

  #read(frame: Frame, handler: ConnectionHandler): void {
    this.#unreadBytes -= costOf(frame);
    this.#credit(frame);
    const isLast = frame.kind === Kind.lastPiece;
    if (isLast && this.#pieces.length === 0) return handler.onBytes(frame.body, true);
    this.#pieces.push(frame.body);
    this.#piecesBytes += Math.max(frame.body.length, PIECE_BYTES);
    if (this.#piecesBytes > MESSAGE_BYTES_MAX) return this.fail('a message is too large');
    if (!isLast) return;
    this.#piecesBytes = 0;
    handler.onBytes(joined(this.#pieces.splice(0)), true);
  }
}
