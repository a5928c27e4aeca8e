/** A channel to another server, on which this one speaks for a page in the pages' own protocol. */
import type { Connection, ConnectionHandler } from '@odradek/ports';
import { joined } from '@odradek/ports/joined';
import { frameHead } from '../../../wire/frames.ts';
import { PROTOCOL_VERSION, type FromPage } from '../../../wire/messages.ts';
import type { Relayed } from '../../connections/api.ts';
import type { Peer } from '../shares/api.ts';
import { afterDrain, type LineUser } from './line.ts';

export const SERVICE = 'page';
/** On top of the page's unanswered writes, which alone must never stop its other rooms. */
const BACKLOG_BYTES_MAX = 1024 * 1024;

export class RemoteLine implements ConnectionHandler {
  isBlocked = false;
  readonly #user: LineUser;
  readonly #channel: Connection;
  #token: string | undefined;
  #isClosed = false;

  constructor(user: LineUser, peer: Peer) {
    const { origin, memberId, writer, publicUser, login } = user.page;
    const header: Relayed = { request: origin as string, member: memberId, doubt: user.doubt };
    this.#user = user;
    this.#token = login!.token;
    this.#channel = peer.open(SERVICE, header);
    this.#channel.start(this);
    const who = { writer: writer!.id, user: publicUser.id, token: this.#token };
    this.send({ type: 'hello', version: PROTOCOL_VERSION, ...who });
  }

  /** Whether so much waits that the page's socket must not be read. The page's `changes` tell of the end. */
  get isFull(): boolean {
    const { unansweredBytes } = this.#user.page.services.pageLimits;
    return this.isBlocked && this.#channel.bufferedBytes > unansweredBytes + BACKLOG_BYTES_MAX;
  }

  /** The body is copied, because the next owner may need it. */
  send(message: FromPage, body?: Uint8Array): void {
    const head = frameHead(message, body?.length);
    if (!this.#channel.send([body?.length ? joined([head, body]) : head])) this.isBlocked = true;
  }

  passNewToken(): void {
    const { token } = this.#user.page.login!;
    if (token !== this.#token) this.send({ type: 'token', token: (this.#token = token!) });
  }

  onBytes(chunk: Uint8Array, isOwned: boolean): void {
    if (this.#isClosed) return;
    const { page } = this.#user;
    this.#user.onFrames(isOwned ? chunk : new Uint8Array(chunk));
    if (!page.output.isBlocked) return;
    this.#channel.pause();
    afterDrain(page, () => this.#channel.resume());
  }

  onDrain(): void {
    this.isBlocked = false;
    this.#user.page.changes.notify();
  }

  onClose(cause?: Error): void {
    if (!this.#isClosed) this.#user.onLost(cause);
  }

  close(): void {
    this.#isClosed = true;
    this.#channel.destroy();
  }
}
