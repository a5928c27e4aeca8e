/** Begins and ends the requests with which a page reads. */
import type { FromPage, MessageOf } from '../../wire/messages.ts';
import { SmallMap } from '../small-map.ts';
import { COSTS } from '../users/accounts.ts';
import type { Membership } from './membership.ts';
import type { Request } from '../readers/recipient.ts';
import type { Page } from './page.ts';
import { OlderEvents } from '../readers/older-events.ts';
import type { ReadOwner, ReadParts } from '../readers/room-read.ts';
import { Subscription } from '../readers/subscription.ts';
import { UnreadCount } from '../readers/unread-count.ts';
import { failUnknown } from './refusing.ts';
import { failRequest } from '../readers/fail-request.ts';
import type { SavedRequest } from '../readers/saved-request.ts';

const REQUESTS_PER_ROOM_MAX = 128;

export class PageReads implements ReadOwner {
  readonly #page: Page;
  readonly #requests = new SmallMap<number, Request>();

  constructor(page: Page) {
    this.#page = page;
  }

  begin(
    message: MessageOf<FromPage, 'follow' | 'older' | 'count'>,
    membership: Membership | undefined,
  ): void {
    const { id, room, topic } = message;
    const { app, logs } = this.#page.services;
    this.cancel(id);
    if (!membership?.acceptsRequests)
      return failRequest(this.#page, message, 'NotJoined', 'the room is not joined');
    if (!app.topics.has(topic)) return void failUnknown(this.#page, message);
    if (membership.requests.size >= REQUESTS_PER_ROOM_MAX)
      return failRequest(
        this.#page,
        message,
        'TooManyRequests',
        `a page may have ${REQUESTS_PER_ROOM_MAX} requests in a room`,
      );
    const problem = this.#page.account.whyFull(COSTS.request);
    if (problem !== undefined) return failRequest(this.#page, message, 'TooManyRequests', problem);
    const { partition } = logs.of(topic, room);
    if (partition.hasRows && message.type !== 'follow')
      return failRequest(
        this.#page,
        message,
        'InvalidRequest',
        `${topic} has rows, so it has no older or unread events`,
      );
    this.#add(id, membership, partition, (parts) => {
      if (message.type === 'follow') return new Subscription(parts, message.after, message);
      if (message.type === 'older') return new OlderEvents(parts, message.before, message.count);
      return new UnreadCount(parts, undefined, message.after);
    });
  }

  /** Throws if the log has changed since the request was saved. */
  resume(saved: SavedRequest, membership: Membership): void {
    const { partition } = this.#page.services.logs.of(saved.topic, membership.room);
    if (partition.nextOffset !== saved.nextOffset)
      throw new Error(`${saved.topic} has changed while the page was suspended`);
    this.#add(saved.id, membership, partition, (parts) =>
      saved.type === 'follow'
        ? new Subscription(parts, 'live', saved)
        : new UnreadCount(parts, saved.unread),
    );
  }

  cancel(id: number): void {
    this.#requests.get(id)?.end();
  }

  markRead(id: number, offset: number): void {
    const request = this.#requests.get(id);
    if (request instanceof UnreadCount) request.markRead(offset);
  }

  takeDigests(id: number, digests: readonly number[]): void {
    const request = this.#requests.get(id);
    if (request instanceof Subscription) request.takeDigests(digests);
  }

  onEnd(request: Request, { id, membership }: ReadParts): void {
    if (this.#requests.get(id) !== request) return;
    this.#page.account.heldBytes -= COSTS.request;
    this.#requests.delete(id);
    membership.requests.delete(id);
  }

  #add(
    id: number,
    membership: Membership,
    partition: ReadParts['partition'],
    create: (parts: ReadParts) => Request,
  ): void {
    const request = create({ id, membership, partition, owner: this });
    this.#page.account.heldBytes += COSTS.request;
    this.#requests.set(id, request);
    membership.requests.set(id, request);
  }
}
