/** The open requests of a page at its entrance. */
import type { FromPage, MessageOf } from '../../../wire/messages.ts';
import { CHECKS_MAX, RECEIPT_BYTES } from '../../connections/page-checks.ts';
import { failRequest } from '../../readers/fail-request.ts';
import { topicIn } from '../../readers/queries/query-names.ts';
import { SmallMap } from '../../small-map.ts';
import { COSTS } from '../../users/accounts.ts';
import type { RoomFilter, RoutedRoom, Routing } from './routed-room.ts';

type Request = MessageOf<FromPage, 'follow' | 'older' | 'count' | 'check' | 'verify' | 'review'>;

interface Open {
  readonly message: Request;
  readonly room: RoutedRoom;
  readonly heldBytes: number;
  /** Whether it has had an answer or a sequel. Then only the page knows where to go on. */
  hasBegun: boolean;
}

const isCheck = ({ type }: Request): boolean =>
  type === 'check' || type === 'verify' || type === 'review';

export class RoutedRequests {
  readonly #routing: Routing;
  readonly #open = new SmallMap<number, Open>();
  #checkCount = 0;

  constructor(routing: Routing) {
    this.#routing = routing;
  }

  begin(message: Request): void {
    const { page, account } = this.#routing;
    const { id, topic } = message;
    const receipts = message.type === 'verify' ? message.receipts.length : 0;
    const offer = (message.type === 'follow' && message.offer) || '';
    const heldBytes = COSTS.text + 2 * (topic.length + offer.length) + RECEIPT_BYTES * receipts;
    this.pass({ type: 'cancel', id });
    const problem = this.#whyTooMany(message, heldBytes);
    if (problem !== undefined) {
      const errorName = isCheck(message) ? 'Unavailable' : 'TooManyRequests';
      return failRequest(page, { ...message, topic: topicIn(topic) }, errorName, problem);
    }
    const room = this.#routing.routes.use(message.room);
    account.heldBytes += heldBytes;
    if (isCheck(message)) this.#checkCount++;
    this.#open.set(id, { message, room, heldBytes, hasBegun: false });
    room.route.send(message);
  }

  pass(sequel: MessageOf<FromPage, 'read' | 'digests' | 'cancel'>): void {
    this.#open.get(sequel.id)?.room.route.send(sequel);
    if (sequel.type === 'cancel') this.end(sequel.id);
    else this.noteProgress(sequel.id);
  }

  noteProgress(id: number): void {
    const open = this.#open.get(id);
    if (open !== undefined) open.hasBegun = true;
  }

  end(id: number): void {
    const open = this.#open.get(id);
    if (open === undefined) return;
    this.#open.delete(id);
    if (isCheck(open.message)) this.#checkCount--;
    this.#routing.account.heldBytes -= open.heldBytes;
    this.#routing.routes.release(open.room);
  }

  leave(left: RoutedRoom): void {
    for (const { room, message } of this.#open.values())
      if (room === left && !isCheck(message)) this.end(message.id);
  }

  repeat(isMeant: RoomFilter): void {
    for (const { room, message, hasBegun } of this.#open.values()) {
      if (!isMeant(room)) continue;
      if (hasBegun) this.#giveBack(message.id);
      else room.route.send(message);
    }
  }

  close(): void {
    for (const { message } of this.#open.values()) this.end(message.id);
  }

  #giveBack(id: number): void {
    const { output } = this.#routing.page;
    const reason = 'the room has moved to another server';
    output.send({ type: 'failed', id, errorName: 'Unavailable', reason, isMoved: true });
    this.end(id);
  }

  /** A user's writes wait for a check, so one is served even if the account is full. */
  #whyTooMany(message: Request, bytes: number): string | undefined {
    if (isCheck(message) && this.#checkCount === 0) return undefined;
    if (isCheck(message) && this.#checkCount >= CHECKS_MAX) return 'too many checks wait';
    return this.#routing.account.whyFull(bytes);
  }
}
