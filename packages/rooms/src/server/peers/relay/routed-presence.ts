/** A page's presence and signals at its entrance, which has the heartbeat and so hides a silent page. */
import type { FromPage, MessageOf } from '../../../wire/messages.ts';
import { TOO_MANY_SIGNALS, drop } from '../../connections/page-presence.ts';
import { costOf } from '../../presence/news.ts';
import type { RoomFilter, RoutedRoom, Routing } from './routed-room.ts';

/** Of the signals that wait for a route to open. */
const WAITING_MAX = 32;
const WAITING_MS_MAX = 5000;

type Presence = MessageOf<FromPage, 'presence'>;
type Signal = MessageOf<FromPage, 'signal'>;

export class RoutedPresence {
  isHidden = false;
  readonly #routing: Routing;
  readonly #states = new Map<RoutedRoom, string>();
  #waiting: { readonly signal: Signal; readonly room: RoutedRoom; readonly atMs: number }[] = [];

  constructor(routing: Routing) {
    this.#routing = routing;
  }

  get isShown(): boolean {
    return this.#states.size > 0;
  }

  setHidden(isHidden: boolean): void {
    if (isHidden === this.isHidden) return;
    this.isHidden = isHidden;
    for (const room of this.#states.keys()) this.#show(room);
  }

  set(message: Presence, room: RoutedRoom | undefined): void {
    const { state } = message;
    if ((state !== null && !this.#accepts(message, state, room)) || room === undefined) return;
    this.clear(room);
    if (state !== null) {
      this.#states.set(room, state);
      this.#routing.account.heldBytes += costOf(state);
    }
    this.#show(room);
  }

  signal(signal: Signal, room: RoutedRoom | undefined): void {
    const { allowance, page } = this.#routing;
    if (!this.#accepts(signal, signal.data, room)) return;
    if (allowance.waitMs('signalsPerSecond') > 0)
      return drop(page, signal.room, 'signal', 'RateLimited', TOO_MANY_SIGNALS);
    allowance.take('signalsPerSecond');
    if (room.route.isBlocked) return this.#dropLate(signal);
    if (room.route.send(signal)) return;
    if (this.#waiting.push({ signal, room, atMs: page.services.clock.monotonicMs() }) > WAITING_MAX)
      this.#dropLate(this.#waiting.shift()!.signal);
  }

  /** The owner is not told. */
  clear(room: RoutedRoom): void {
    const state = this.#states.get(room);
    if (this.#states.delete(room)) this.#routing.account.heldBytes -= costOf(state!);
  }

  repeat(isMeant: RoomFilter): void {
    for (const room of this.#states.keys()) if (isMeant(room)) this.#show(room);
    const oldestMs = this.#routing.page.services.clock.monotonicMs() - WAITING_MS_MAX;
    for (const { signal, room, atMs } of this.#waiting)
      if (isMeant(room) && (atMs < oldestMs || !room.route.send(signal))) this.#dropLate(signal);
    this.#waiting = this.#waiting.filter(({ room }) => !isMeant(room));
  }

  #show(room: RoutedRoom): void {
    const state = this.isHidden ? null : (this.#states.get(room) ?? null);
    room.route.send({ type: 'presence', room: room.name, state });
  }

  /** Checks only what limits the memory here. The owner checks the rest. */
  #accepts(
    message: Presence | Signal,
    json: string,
    room: RoutedRoom | undefined,
  ): room is RoutedRoom {
    const { account, page } = this.#routing;
    const { signalBytes } = page.services.app.limits;
    const problem =
      json.length > signalBytes
        ? `a ${message.type} may have ${signalBytes} bytes`
        : account.whyFull(costOf(json));
    if (!room?.isJoined)
      drop(page, message.room, message.type, 'NotAllowed', 'the room is not joined');
    else if (problem !== undefined) drop(page, message.room, message.type, 'TooLarge', problem);
    else return true;
    return false;
  }

  #dropLate(signal: Signal): void {
    const reason = 'the server of this room is slow or out of reach';
    drop(this.#routing.page, signal.room, 'signal', 'RateLimited', reason);
  }
}
