/** Begins and ends the requests with which a page reads. */
import { erasuresOf } from '../../queries/virtual-topic.ts';
import type { FromPage, MessageOf } from '../../wire/messages.ts';
import { SmallMap } from '../small-map.ts';
import { COSTS } from '../users/accounts.ts';
import type { Membership } from './membership.ts';
import type { Request, RoomAccess } from '../readers/recipient.ts';
import type { Page } from './page.ts';
import { ErasureWatch, type WatchedCopy } from '../readers/erasure-watch.ts';
import { OlderEvents } from '../readers/older-events.ts';
import type { ReadOwner, ReadParts } from '../readers/room-read.ts';
import { Subscription } from '../readers/subscription.ts';
import { UnreadCount } from '../readers/unread-count.ts';
import { failUnknown } from './refusing.ts';
import { failRequest } from '../readers/fail-request.ts';
import type { SavedRequest } from '../readers/saved-request.ts';
import { HiddenNotice } from '../readers/queries/hidden-notice.ts';
import { LiveQuery } from '../readers/queries/live-query.ts';
import { hasViews, queryIn, topicIn, type Query } from '../readers/queries/query-names.ts';
import { RowForwarder } from '../readers/queries/row-forwarder.ts';
import { SharedRows } from '../readers/queries/shared-rows.ts';
import { NO_STAMP, isStamped, isSuspect, stampOf } from '../readers/queries/user-stamp.ts';
import { Watch } from '../readers/queries/watch.ts';

const REQUESTS_PER_ROOM_MAX = 128;
/** A list may have a query for each of its lines. */
const QUERIES_PER_ROOM_MAX = 1000;

export class PageReads implements ReadOwner {
  readonly #page: Page;
  readonly #requests = new SmallMap<number, Request>();
  /** The messages that `beginAfter` holds back, by their ids. */
  #held: Map<number, MessageOf<FromPage, 'follow'>> | undefined;
  #hiddenNotice: HiddenNotice | undefined;

  constructor(page: Page) {
    this.#page = page;
  }

  get hiddenNotice(): HiddenNotice {
    return (this.#hiddenNotice ??= this.#page.sharedNotice?.() ?? new HiddenNotice(this.#page));
  }

  get isBusy(): boolean {
    return !!this.#held?.size || (this.#hiddenNotice?.isDue ?? false);
  }

  begin(
    message: MessageOf<FromPage, 'follow' | 'older' | 'count'>,
    membership: Membership | undefined,
  ): void {
    const { id, room } = message;
    const { services, account } = this.#page;
    const topic = message.type === 'follow' ? topicIn(message.topic) : message.topic;
    const fail = (errorName: Parameters<typeof failRequest>[2], reason: string): void => {
      if (message.type === 'follow') this.#takeBackIfSuspect(message);
      failRequest(this.#page, { id, room, topic }, errorName, reason);
    };
    this.cancel(id);
    if (!membership?.acceptsRequests) return fail('NotJoined', 'the room is not joined');
    if (message.type === 'follow' && message.topic === erasuresOf(topic)) {
      const problem = whyTooMany(membership, 'erasure watches') ?? account.whyFull(COSTS.request);
      if (problem !== undefined) return fail('TooManyRequests', problem);
      return this.#watchErasures({ id, topic, after: message.after }, membership, false);
    }
    if (!services.app.topics.has(topic)) return void failUnknown(this.#page, { id, room, topic });
    const { partition } = services.logs.of(topic, room);
    const query = message.type === 'follow' ? queryIn(services, message) : undefined;
    if (query && 'reason' in query) {
      // A loop has no copy, and a reset would make it repeat its rows.
      const isLoop = message.type === 'follow' && message.changes === false;
      // This server can never compare the copy, and a deploy may have changed the view without changing the user.
      if ('after' in message && !isLoop && hasViews(services.app, room, topic)) this.#takeBack(id);
      return failRequest(
        this.#page,
        { id, room, topic },
        query.errorName,
        query.reason,
        query.isLasting,
      );
    }
    const problem =
      whyTooMany(
        membership,
        query?.isWatch ? 'watches' : query?.isPlain === false ? 'queries' : 'requests',
      ) ?? account.whyFull(costOf(message.type === 'count') + (query?.bytes ?? 0));
    if (problem !== undefined) return fail('TooManyRequests', problem);
    if (partition.hasRows && message.type !== 'follow')
      return fail('InvalidRequest', `${topic} has rows, so it has no older or unread events`);
    this.#add({ id, membership, partition, owner: this }, (parts) => {
      if (message.type === 'follow' && query?.isPlain)
        return new RowForwarder(parts, message.after?.offset, message);
      if (message.type === 'follow' && query)
        return new (classOf(query))(parts, query, message, this.hiddenNotice);
      if (message.type === 'follow') return new Subscription(parts, message.after, message);
      if (message.type === 'older') return new OlderEvents(parts, message.before, message.count);
      return new UnreadCount(parts, undefined, message.after);
    });
  }

  /** As `begin`, when `ready` has resolved. */
  beginAfter(
    ready: Promise<void>,
    message: MessageOf<FromPage, 'follow'>,
    membership: Membership | undefined,
  ): void {
    const { id, room } = message;
    const { account, changes } = this.#page;
    const bytes = COSTS.request + 2 * message.topic.length;
    this.cancel(id);
    const held = (this.#held ??= new Map()).set(id, message);
    const isWanted = (): boolean =>
      held.get(id) === message && !changes.isClosed && membership?.state !== 'left';
    account.heldBytes += bytes;
    void ready
      .finally(() => (account.heldBytes -= bytes))
      .then(() => isWanted() && this.begin(message, membership))
      .catch(() => {
        const request = { id, room, topic: topicIn(message.topic) };
        const reason = 'the server cannot check the copy now';
        if (isWanted()) failRequest(this.#page, request, 'Unavailable', reason);
      })
      .finally(() => held.get(id) === message && held.delete(id));
  }

  /** Throws if the log has changed since the request was saved, or its store is being built. */
  resume(saved: SavedRequest, membership: Membership): void {
    if (saved.type === 'erasures') return this.#watchErasures(saved, membership, true);
    const { services } = this.#page;
    const { partition } = services.logs.of(saved.topic, membership.room);
    if (!partition.hasCaughtUp) throw new Error(`the store of ${saved.topic} is being built`);
    if (partition.nextOffset !== saved.nextOffset)
      throw new Error(`${saved.topic} has changed while the page was suspended`);
    this.#add({ id: saved.id, membership, partition, owner: this }, (parts) => {
      if (saved.type === 'count') return new UnreadCount(parts, saved.unread);
      if (saved.type === 'follow' && !partition.hasRows)
        return new Subscription(parts, 'live', saved);
      const name = saved.type === 'query' ? saved.name : saved.topic;
      const query = queryIn(services, { room: membership.room, topic: name });
      const outdated = (): Error => new Error(`a query of ${saved.topic} cannot go on`);
      if (!query || 'reason' in query) throw outdated();
      if (query.isPlain)
        return new RowForwarder(parts, 'live', saved.type === 'query' ? saved.wishes : saved);
      // The topic has got a view or a table, and nothing was saved for that.
      if (saved.type === 'follow') throw outdated();
      return new (classOf(query))(
        parts,
        query,
        { ...saved.wishes, saved: saved.answer },
        this.hiddenNotice,
      );
    });
  }

  cancel(id: number): void {
    this.#held?.delete(id);
    this.#requests.get(id)?.end();
  }

  markRead(id: number, offset: number): void {
    const request = this.#requests.get(id);
    if (request instanceof UnreadCount) request.markRead(offset);
  }

  takeDigests({ id, digests, isListed }: MessageOf<FromPage, 'digests'>): void {
    const request = this.#requests.get(id);
    if (isListed === undefined) request?.takeDigests?.(digests);
    else if (request instanceof LiveQuery) request.takeList(isListed ? digests : undefined);
  }

  onEnd(request: Request, parts: ReadParts): void {
    const { id, membership } = parts;
    if (this.#requests.get(id) !== request) return;
    SharedRows.find(parts)?.removeTable(request.asTableLender?.());
    this.#unregister(id, membership, request);
  }

  #watchErasures(copy: WatchedCopy, membership: Membership, isResumed: boolean): void {
    const onEnd = (): void => this.#unregister(copy.id, membership, watch);
    const watch = new ErasureWatch(copy, membership, isResumed, onEnd);
    this.#register(copy.id, membership, watch);
  }

  #register(id: number, membership: RoomAccess, request: Request): void {
    this.#page.account.heldBytes += costOf(request instanceof UnreadCount);
    this.#requests.set(id, request);
    membership.requests.set(id, request);
  }

  #unregister(id: number, membership: RoomAccess, request: Request): void {
    this.#page.account.heldBytes -= costOf(request instanceof UnreadCount);
    this.#requests.delete(id);
    membership.requests.delete(id);
  }

  #takeBackIfSuspect({ id, room, after }: MessageOf<FromPage, 'follow'>): void {
    if (!after || !isStamped(after)) return;
    const user = this.#page.user();
    // It rejects only when the connection closes.
    if (user instanceof Promise) user.catch(() => {});
    const stamp = user instanceof Promise ? NO_STAMP : stampOf(this.#page.services, user);
    if (isSuspect(after, stamp, this.hiddenNotice.doubtedMs(room))) this.#takeBack(id);
  }

  /** The page drops its copy, and shows nothing in its place. */
  #takeBack(id: number): void {
    this.#page.output.send({ type: 'reset', id, cause: 'behind', hides: true });
  }

  #add(parts: ReadParts, create: (parts: ReadParts) => Request): void {
    const request = create(parts);
    this.#register(parts.id, parts.membership, request);
    SharedRows.find(parts)?.addTable(request.asTableLender?.());
  }
}

const classOf = ({ isWatch }: Query): typeof LiveQuery => (isWatch ? Watch : LiveQuery);

/** Each has a limit of its own, so the watches that a session begins by itself take no place from the app. */
type RequestKind = 'queries' | 'watches' | 'erasure watches' | 'requests';

function kindOf(request: Request): RequestKind {
  if (request instanceof ErasureWatch) return 'erasure watches';
  return request instanceof Watch
    ? 'watches'
    : request instanceof LiveQuery
      ? 'queries'
      : 'requests';
}

function whyTooMany({ requests }: Membership, kind: RequestKind): string | undefined {
  const isPerQuery = kind === 'queries' || kind === 'erasure watches';
  const most = isPerQuery ? QUERIES_PER_ROOM_MAX : REQUESTS_PER_ROOM_MAX;
  const isAlike = (request: Request): boolean => kindOf(request) === kind;
  return requests.size >= most && requests.values().filter(isAlike).length >= most
    ? `a page may have ${most} ${kind} in a room`
    : undefined;
}

const costOf = (isCount: boolean): number => COSTS.request + (isCount ? COSTS.count : 0);
