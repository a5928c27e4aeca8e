/** The rooms of a page that has been welcomed. Passes each of its messages to the part that serves it. */
import type { App } from '../../app/rules.ts';
import type { UserConnection } from '../../operator/user-report.ts';
import { problemOfRoom } from '../../records/keys.ts';
import type { FromPage } from '../../wire/messages.ts';
import type { HiddenNotice } from '../readers/queries/hidden-notice.ts';
import { hasAnyView } from '../readers/queries/query-names.ts';
import { SmallMap } from '../small-map.ts';
import { COSTS } from '../users/accounts.ts';
import { hasDatabase } from '../log/lost-calls.ts';
import type { Writer } from '../log/writes/write.ts';
import { Backlog } from './backlog.ts';
import { Membership, type MembershipOwner } from './membership.ts';
import { PageChecks } from './page-checks.ts';
import { PagePresence } from './page-presence.ts';
import { PageReads } from './page-reads.ts';
import { PageWatches } from './page-watches.ts';
import { PageWrites } from './page-writes.ts';
import type { Page } from './page.ts';
import { deny } from './refusing.ts';
import type { SavedPage, SavedRoom } from './saved-page.ts';

const DESCRIBED_ROOMS_MAX = 50;

export type RoomMessage = Exclude<
  FromPage,
  { type: 'hello' | 'token' | 'copies' | 'ping' | 'pong' }
>;

type Always =
  | 'writes'
  | 'hasTooManyWrites'
  | 'handle'
  | 'onPong'
  | 'recheck'
  | 'doubtViews'
  | 'describe'
  | 'localMemberships'
  | 'close';

/** What a connection needs of its rooms. Those that other servers serve cannot be saved. */
export interface ServedRooms
  extends Pick<PageRooms, Always>, Partial<Pick<PageRooms, 'save' | 'resume' | 'resumeWatches'>> {
  readonly presence: Pick<PagePresence, 'isShown' | 'isHidden' | 'setHidden'> | undefined;
  onToken?(): void;
  onBeat?(): void;
}

/** Whether the room has a view, or without a room whether any has. */
export const mayHide = (app: App, room: string | undefined): boolean =>
  hasAnyView(app) && (room === undefined || !!app.rulesOf(room)?.view?.size);

export function denialOfJoin(
  app: App,
  { allowance, account }: Pick<Page, 'allowance' | 'account'>,
  room: string,
): Parameters<typeof deny>[1] | undefined {
  const problem = problemOfRoom(room);
  if (problem !== undefined) return { room, errorName: 'InvalidRoom', reason: problem };
  const { connection, user } = app.limits;
  const reason = allowance.mayJoin
    ? account.whyFull(COSTS.room)
    : `a connection may join ${connection.rooms} rooms, and a user ${user.rooms}: leave some`;
  return reason === undefined ? undefined : { room, errorName: 'TooManyRooms', reason };
}

/** A part is created when the page first needs it. */
export class PageRooms implements MembershipOwner {
  /** Undefined until the page has sent a presence or a signal. */
  presence: PagePresence | undefined;
  writes: PageWrites | undefined;
  readonly #page: Page;
  readonly #writer: Writer;
  readonly #memberships = new SmallMap<string, Membership>();
  readonly #reads: PageReads;
  /** Undefined in an app without views, and after a suspension. */
  #backlog: Backlog | undefined;
  #checks: PageChecks | undefined;
  #watches: PageWatches | undefined;

  constructor(page: Page, writer: Writer) {
    this.#page = page;
    this.#writer = writer;
    this.#reads = new PageReads(page);
    const { app } = page.services;
    if (hasAnyView(app) || hasDatabase(app)) this.#backlog = new Backlog(page, writer.key);
  }

  /** A page without waiting writes may always send one, so that it never depends on the user's other pages. */
  get hasTooManyWrites(): boolean {
    return this.writes?.isEmpty === false && this.#page.account.hasTooManyWrites;
  }

  /** Throws `InvalidFrame` or `MalformedFrame`. */
  handle(message: RoomMessage, body: Uint8Array): void {
    const membership = 'room' in message ? this.#memberships.get(message.room) : undefined;
    if (message.type !== 'leave') membership?.rouse();
    switch (message.type) {
      case 'join':
        return membership === undefined ? this.#join(message.room) : membership.tellAgain();
      case 'leave':
        return membership && this.#leave(membership);
      case 'follow': {
        const noted = this.#backlog?.notePosition(message);
        if (noted === undefined) return this.#reads.begin(message, membership);
        return this.#reads.beginAfter(noted, message, membership);
      }
      case 'older':
      case 'count':
        return this.#reads.begin(message, membership);
      case 'read':
        return this.#reads.markRead(message.id, message.offset);
      case 'digests':
        return this.#reads.takeDigests(message);
      case 'cancel':
        return this.#reads.cancel(message.id);
      case 'check':
      case 'review':
      case 'verify':
        this.#checks ??= new PageChecks(this.#page, this.#reads, this.#writer, this.#backlog);
        return void this.#checks.serve(message, membership);
      case 'write':
        this.writes ??= new PageWrites(this.#page, this.#writer, this.#memberships, this.#backlog);
        return this.writes.add(message, body);
      case 'withdraw':
        return this.writes?.withdraw(message.sequence);
      case 'watch':
        return this.#usedWatches().watch(message, membership);
      case 'presence':
        return this.#usedPresence().set(message, membership);
      case 'signal':
        return this.#usedPresence().signal(message, membership);
    }
  }

  onPong(): void {
    // The page's writes may wait for an answer.
    if (!this.#checks?.isBusy) this.#backlog?.onPong();
  }

  /** Asks the rules again, for one room or all. */
  recheck(room: string | undefined): void {
    if (room === undefined) for (const membership of this.#memberships.values()) membership.check();
    else this.#memberships.get(room)?.check();
    this.writes?.decideAgain(room);
  }

  /** Evaluates the views again, in one room or all. */
  doubtViews(room: string | undefined): void {
    if (!mayHide(this.#page.services.app, room)) return;
    if (room === undefined) for (const each of this.#memberships.values()) each.doubtViews();
    else this.#memberships.get(room)?.doubtViews();
    this.#reads.hiddenNotice.onDoubt(room);
  }

  /** The page's rooms that this server serves. */
  localMemberships(): readonly Membership[] {
    return this.#memberships.values();
  }

  /** The rooms that were joined last. */
  describe(): Pick<UserConnection, 'roomCount' | 'rooms'> {
    const all = this.#memberships.values();
    const rooms = all.slice(-DESCRIBED_ROOMS_MAX).map((membership) => membership.describe());
    return { roomCount: all.length, rooms };
  }

  /** Undefined while any part has work to do. */
  save(): SavedRoom[] | undefined {
    const parts = [this.#reads, this.#checks, this.presence, this.#watches, this.#backlog];
    if (this.writes?.isEmpty === false || parts.some((part) => part?.isBusy)) return undefined;
    const rooms: SavedRoom[] = [];
    for (const membership of this.#memberships.values()) {
      const name = membership.room;
      const right = membership.save();
      const requests = membership.requests.values().map((request) => request.save());
      if (right === undefined || !requests.every((request) => request !== undefined))
        return undefined;
      rooms.push({
        name,
        ...right,
        ...this.presence?.save(name),
        ...this.#watches?.save(name),
        requests,
      });
    }
    return rooms;
  }

  /** `isOld` tells whether the rules have to be asked again. Throws if the logs have changed. */
  resume({ rooms, isHidden }: SavedPage, isOld: boolean): void {
    this.#backlog?.close();
    this.#backlog = undefined;
    if (isHidden) this.#usedPresence().setHidden(true);
    for (const room of rooms) {
      const membership = this.#add(room.name);
      membership.resume(room, isOld);
      for (const request of room.requests) this.#reads.resume(request, membership);
      if (room.state !== undefined) this.#usedPresence().resumeState(membership, room.state);
    }
  }

  resumeWatches(rooms: readonly SavedRoom[]): void {
    for (const { name, knownMembers } of rooms)
      if (knownMembers !== undefined)
        this.#usedWatches().resume(this.#memberships.get(name)!, knownMembers);
  }

  close(): void {
    this.#backlog?.close();
    this.writes?.close();
    this.#checks?.close();
    for (const membership of this.#memberships.values()) this.#leave(membership);
  }

  onDecided(membership: Membership): void {
    this.#watches?.update(membership);
    this.presence?.update(membership);
  }

  protected get hiddenNotice(): HiddenNotice {
    return this.#reads.hiddenNotice;
  }

  protected uses(isMeant: (room: string) => boolean): boolean {
    const isJoined = this.#memberships.values().some(({ room }) => isMeant(room));
    return isJoined || this.writes?.uses(isMeant) === true;
  }

  #usedPresence(): PagePresence {
    return (this.presence ??= new PagePresence(this.#page));
  }

  #usedWatches(): PageWatches {
    return (this.#watches ??= new PageWatches(this.#page));
  }

  #join(room: string): void {
    const denial = denialOfJoin(this.#page.services.app, this.#page, room);
    if (denial !== undefined) return deny(this.#page, denial);
    this.#add(room).check(true);
  }

  #add(room: string): Membership {
    this.#page.allowance.addRooms(1);
    this.#page.account.heldBytes += COSTS.room;
    const membership = new Membership(this.#page, room, this);
    this.#memberships.set(room, membership);
    return membership;
  }

  #leave(membership: Membership): void {
    this.#memberships.delete(membership.room);
    this.#page.allowance.addRooms(-1);
    this.#page.account.heldBytes -= COSTS.room;
    membership.leave();
    this.onDecided(membership);
  }
}
