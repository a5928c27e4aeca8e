/**
 * The rooms of a page at the server that has its socket. Each message goes to the owner of its room. When a room moves, its
 * whole route ends, so no late answer of the former owner can mix with those of the next.
 */
import type { FromServer } from '../../../wire/messages.ts';
import type { Outputs } from '../../connections/output.ts';
import type { PageConnection } from '../../connections/page-connection.ts';
import {
  denialOfJoin,
  mayHide,
  type RoomMessage,
  type ServedRooms,
} from '../../connections/page-rooms.ts';
import { deny } from '../../connections/refusing.ts';
import { HiddenNotice } from '../../readers/queries/hidden-notice.ts';
import { COSTS, type Account, type Accounts } from '../../users/accounts.ts';
import { Allowance } from '../../users/allowance.ts';
import { delayOf } from './held-rooms.ts';
import type { Route, RouteUser } from './route.ts';
import { RoutedPresence } from './routed-presence.ts';
import { RoutedRequests } from './routed-requests.ts';
import type { RoomFilter, RoutedRoom, Routing } from './routed-room.ts';
import { RoutedWrites } from './routed-writes.ts';
import { Routes } from './routes.ts';

export class Entrance implements ServedRooms, Routing, RouteUser {
  readonly page: PageConnection;
  readonly outputs: Outputs;
  readonly account: Account;
  readonly allowance: Allowance;
  readonly routes: Routes = new Routes(this);
  presence: RoutedPresence | undefined;
  readonly #accounts: Accounts;
  readonly #requests: RoutedRequests = new RoutedRequests(this);
  #writes: RoutedWrites | undefined;
  #hiddenNotice: HiddenNotice | undefined;

  constructor(page: PageConnection, outputs: Outputs, accounts: Accounts) {
    const { app, clock } = page.services;
    this.page = page;
    this.outputs = outputs;
    this.#accounts = accounts;
    this.account = accounts.enter(page.account.id);
    this.allowance = new Allowance(app.limits.connection, clock, this.account.allowance);
  }

  get doubt(): RouteUser['doubt'] {
    return this.#hiddenNotice?.doubt;
  }

  get hiddenNotice(): HiddenNotice {
    return (this.#hiddenNotice ??= new HiddenNotice(this.page));
  }

  /** As `describe`, this has only what is served here. */
  get writes(): ServedRooms['writes'] {
    return this.routes.localRooms?.writes;
  }

  get hasTooManyWrites(): boolean {
    return this.routes.isFull || (this.#writes?.isEmpty === false && this.account.hasTooManyWrites);
  }

  describe(): ReturnType<ServedRooms['describe']> {
    return this.routes.localRooms?.describe() ?? { roomCount: 0, rooms: [] };
  }

  localMemberships(): ReturnType<ServedRooms['localMemberships']> {
    return this.routes.localRooms?.localMemberships() ?? [];
  }

  handle(message: RoomMessage, body: Uint8Array): void {
    const room = 'room' in message ? this.routes.get(message.room) : undefined;
    switch (message.type) {
      case 'join':
        return void (room?.isJoined ? room : this.#join(message.room))?.route.send(message);
      case 'leave':
        if (!room?.isJoined) return;
        room.route.send(message);
        return this.#leave(room);
      case 'watch':
        if (!room?.isJoined) return;
        room.isWatched = message.isOn;
        return void room.route.send(message);
      case 'presence':
        return (this.presence ??= new RoutedPresence(this)).set(message, room);
      case 'signal':
        return (this.presence ??= new RoutedPresence(this)).signal(message, room);
      case 'write':
        return (this.#writes ??= new RoutedWrites(this)).add(message, body);
      case 'withdraw':
        return this.#writes?.withdraw(message.sequence);
      case 'read':
      case 'digests':
      case 'cancel':
        return this.#requests.pass(message);
      default:
        return this.#requests.begin(message);
    }
  }

  /** Other owners read the recheck themselves, and deliver only under their own leases. */
  recheck(room: string | undefined): void {
    this.routes.localRooms?.recheck(room);
  }

  /**
   * The page may have stored copies of rooms whose owners do not know it. Other owners tell the page, too, because they may
   * read the recheck only after they have answered the checks that this notice causes.
   */
  doubtViews(room: string | undefined): void {
    this.routes.localRooms?.doubtViews(room);
    if (mayHide(this.page.services.app, room)) this.hiddenNotice.onDoubt(room);
  }

  onToken(): void {
    this.routes.passNewToken();
  }

  onPong(): void {
    this.routes.passPong();
  }

  onBeat(): void {
    this.routes.closeIdle();
  }

  onNewMap(): void {
    const moved = this.routes.followMap();
    if (moved.size === 0) return;
    try {
      this.#repeat((room) => moved.has(room) && room.route.isOpen);
    } catch (error) {
      this.page.fail(error);
    }
    this.page.changes.notify();
  }

  onRelease(isReleased: (room: string) => boolean): void {
    this.routes.localRooms?.onRelease(isReleased);
  }

  onOpen(route: Route): void {
    this.#repeat((room) => room.route === route);
  }

  onLost(route: Route): void {
    this.page.changes.notify();
    if (route.roomCount === 0) this.routes.remove(route);
  }

  onLate(route: Route): void {
    const { output } = this.page;
    if (output.isBlocked) return;
    for (const room of this.routes.rooms())
      if (room.route === route && room.isJoined) output.send(delayOf(room.name));
    this.#writes?.tellDelay((room) => room.route === route);
  }

  onRecords(id: number): void {
    this.#requests.noteProgress(id);
  }

  onAnswer(message: FromServer): void {
    switch (message.type) {
      case 'written':
      case 'refused':
        return this.#writes?.end(message.sequence);
      case 'done':
      case 'checked':
      case 'verified':
      case 'reviewed':
      case 'failed':
        return this.#requests.end(message.id);
      case 'denied':
        return this.#endPresence(this.routes.get(message.room));
      default:
        if ('id' in message) this.#requests.noteProgress(message.id);
    }
  }

  close(): void {
    this.routes.close();
    this.#writes?.close();
    this.#requests.close();
    for (const room of this.routes.rooms()) this.#leave(room);
    this.#accounts.leave(this.account);
  }

  #join(name: string): RoutedRoom | undefined {
    const denial = denialOfJoin(this.page.services.app, this, name);
    if (denial !== undefined) return void deny(this.page, denial);
    const room = this.routes.use(name);
    room.isJoined = true;
    this.allowance.addRooms(1);
    this.account.heldBytes += COSTS.room;
    return room;
  }

  #leave(room: RoutedRoom): void {
    room.isJoined = false;
    this.allowance.addRooms(-1);
    this.account.heldBytes -= COSTS.room;
    this.#endPresence(room);
    this.#requests.leave(room);
    this.routes.release(room);
  }

  #endPresence(room: RoutedRoom | undefined): void {
    if (room === undefined) return;
    room.isWatched = false;
    this.presence?.clear(room);
  }

  #repeat(isMeant: RoomFilter): void {
    for (const { name, route, isJoined, isWatched } of this.routes.rooms().filter(isMeant)) {
      if (isJoined) route.send({ type: 'join', room: name });
      if (isWatched) route.send({ type: 'watch', room: name, isOn: true });
    }
    this.presence?.repeat(isMeant);
    this.#requests.repeat(isMeant);
    this.#writes?.repeat(isMeant);
  }
}
