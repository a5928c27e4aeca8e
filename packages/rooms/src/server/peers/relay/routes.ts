/** Which rooms a page uses, and on which route each is. */
import type { Owner } from '../shares/api.ts';
import { SmallMap } from '../../small-map.ts';
import type { HeldRooms } from './held-rooms.ts';
import { Route, type RouteUser } from './route.ts';
import type { RoutedRoom } from './routed-room.ts';

/** A new route costs a call of `authenticate`. */
const IDLE_MS = 30_000;

export class Routes {
  readonly #user: RouteUser;
  readonly #rooms = new SmallMap<string, RoutedRoom>();
  #routes: readonly Route[] = [];

  constructor(user: RouteUser) {
    this.#user = user;
  }

  get localRooms(): HeldRooms | undefined {
    return this.#routes.find(({ owner }) => owner === 'self')?.localRooms;
  }

  get isFull(): boolean {
    return this.#routes.some(({ isFull }) => isFull);
  }

  get(name: string): RoutedRoom | undefined {
    return this.#rooms.get(name);
  }

  rooms(): RoutedRoom[] {
    return this.#rooms.values();
  }

  use(name: string): RoutedRoom {
    let room = this.#rooms.get(name);
    if (room === undefined) {
      room = { name, route: this.#enter(name), uses: 0, isJoined: false, isWatched: false };
      this.#rooms.set(name, room);
    }
    room.uses++;
    return room;
  }

  release(room: RoutedRoom): void {
    if (--room.uses > 0) return;
    this.#rooms.delete(room.name);
    if (--room.route.roomCount === 0)
      room.route.idleMs = this.#user.page.services.clock.monotonicMs();
  }

  /** Returns the rooms that have another route now. */
  followMap(): ReadonlySet<RoutedRoom> {
    const rooms = this.rooms();
    for (const { name, route } of rooms)
      if (route.owner !== this.#ownerOf(name)) {
        route.cutOff();
        this.remove(route);
      }
    const moved = new Set(rooms.filter(({ route }) => !this.#routes.includes(route)));
    for (const room of moved) room.route = this.#enter(room.name);
    return moved;
  }

  passNewToken(): void {
    for (const route of this.#routes) route.passNewToken();
  }

  passPong(): void {
    for (const route of this.#routes) route.passPong();
  }

  /** A route that has had writes stays, because only their owner would notice that the log has lost them. */
  closeIdle(): void {
    const oldestMs = this.#user.page.services.clock.monotonicMs() - IDLE_MS;
    for (const route of this.#routes)
      if (route.roomCount === 0 && !route.hasWritten && route.idleMs < oldestMs) this.remove(route);
  }

  remove(route: Route): void {
    route.close();
    this.#routes = this.#routes.filter((other) => other !== route);
  }

  close(): void {
    for (const route of this.#routes) this.remove(route);
  }

  /** A server welcomes pages only when it has a map. */
  #ownerOf(name: string): Owner {
    return this.#user.page.services.shares!.ownerOf(name)!;
  }

  #enter(name: string): Route {
    const owner = this.#ownerOf(name);
    let route = this.#routes.find((it) => it.owner === owner);
    if (route === undefined)
      this.#routes = this.#routes.concat((route = new Route(this.#user, owner)));
    route.roomCount++;
    return route;
  }
}
