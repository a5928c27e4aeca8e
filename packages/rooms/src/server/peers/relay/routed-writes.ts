/** The unanswered writes of a page at its entrance. It repeats them at a new owner as the page would on a new connection. */
import type { TimerHandle } from '@odradek/ports';
import { InvalidFrame } from '../../../wire/frames.ts';
import type { FromPage, MessageOf } from '../../../wire/messages.ts';
import { CANCELLED } from '../../connections/page-write.ts';
import { GROUP_MS_MAX, NAME_BYTES, REASONS } from '../../connections/page-writes.ts';
import { SmallMap } from '../../small-map.ts';
import { COSTS } from '../../users/accounts.ts';
import { BYTES_PER_RECORD } from '../../users/allowance.ts';
import { delayOf } from './held-rooms.ts';
import type { RoomFilter, RoutedRoom, Routing } from './routed-room.ts';

interface Unanswered {
  message: MessageOf<FromPage, 'write'>;
  readonly body: Uint8Array;
  readonly room: RoutedRoom;
  readonly heldBytes: number;
  state: 'over-rate' | 'unsent' | 'sent';
}

export class RoutedWrites {
  readonly #routing: Routing;
  readonly #unanswered = new SmallMap<number, Unanswered>();
  readonly #overRate: Unanswered[] = [];
  #bytes = 0;
  #timer: TimerHandle | undefined;

  constructor(routing: Routing) {
    this.#routing = routing;
  }

  get isEmpty(): boolean {
    return this.#unanswered.size === 0;
  }

  /** Throws `InvalidFrame` or `MalformedFrame`. */
  add(message: Unanswered['message'], body: Uint8Array): void {
    const { page, account } = this.#routing;
    const { unansweredWrites, unansweredBytes } = page.services.pageLimits;
    if (this.#unanswered.get(message.sequence) !== undefined)
      throw new InvalidFrame('two writes have the same sequence');
    if (this.#unanswered.size >= unansweredWrites || this.#bytes + body.length > unansweredBytes)
      throw new InvalidFrame('too many writes are unanswered');
    let heldBytes = COSTS.write + body.length;
    for (const name of message.removed ?? []) heldBytes += NAME_BYTES + 2 * name.length;
    const room = this.#routing.use(message.room);
    const write: Unanswered = { message, body, room, heldBytes, state: 'over-rate' };
    account.writeBytes += heldBytes;
    this.#bytes += body.length;
    this.#unanswered.set(message.sequence, write);
    this.#overRate.push(write);
    if (this.#timer === undefined) this.#admit();
  }

  withdraw(sequence: number): void {
    const write = this.#unanswered.get(sequence);
    if (write === undefined) return;
    write.message = { ...write.message, isCancelled: true };
    if (write.state === 'sent') return void write.room.route.send({ type: 'withdraw', sequence });
    // Only an owner can find out what has become of an earlier attempt.
    if (write.message.isRepeated) return;
    const { allowance, output } = this.#routing.page;
    allowance.take('requestsPerSecond', Math.floor(write.body.length / BYTES_PER_RECORD));
    output.send({ type: 'refused', sequence, ...CANCELLED });
    this.end(sequence);
  }

  end(sequence: number): void {
    const write = this.#unanswered.get(sequence);
    if (write === undefined) return;
    if (write.state === 'over-rate') this.#overRate.splice(this.#overRate.indexOf(write), 1);
    this.#unanswered.delete(sequence);
    this.#bytes -= write.body.length;
    this.#routing.account.writeBytes -= write.heldBytes;
    this.#routing.release(write.room);
    this.#routing.page.changes.notify();
  }

  repeat(isMeant: RoomFilter): void {
    for (const write of this.#unanswered.values())
      if (write.state !== 'over-rate' && isMeant(write.room)) this.#send(write);
  }

  /** Of the first write of each room. */
  tellDelay(isMeant: RoomFilter): void {
    const told = new Set<RoutedRoom>();
    for (const { room, message } of this.#unanswered.values()) {
      if (isMeant(room) && !told.has(room))
        this.#routing.page.output.send(delayOf(room.name, message.sequence));
      told.add(room);
    }
  }

  close(): void {
    if (this.#timer !== undefined) this.#routing.page.services.clock.clearTimeout(this.#timer);
    for (const { message } of this.#unanswered.values()) this.end(message.sequence);
  }

  #admit(): void {
    const { allowance } = this.#routing;
    this.#timer = undefined;
    while (this.#overRate.length > 0) {
      const waitMs = allowance.waitMs('recordsPerSecond');
      if (waitMs > 0) return this.#admitAfter(waitMs);
      const write = this.#overRate.shift()!;
      allowance.take('recordsPerSecond', Math.ceil(write.body.length / BYTES_PER_RECORD));
      write.state = 'unsent';
      this.#send(write);
    }
  }

  #admitAfter(waitMs: number): void {
    const { page, allowance } = this.#routing;
    const { room, sequence } = this.#overRate.at(-1)!.message;
    const errorName = 'RateLimited';
    page.services.counters.delays.add(errorName);
    page.output.send({ type: 'delayed', room, sequence, errorName, reason: REASONS[errorName] });
    const allMs = allowance.waitMs('recordsPerSecond', this.#overRate.length);
    const admit = (): void => {
      try {
        this.#admit();
      } catch (error) {
        page.fail(error);
      }
    };
    const delayMs = Math.max(waitMs, Math.min(GROUP_MS_MAX, allMs));
    this.#timer = page.services.clock.setTimeout(admit, delayMs);
  }

  #send(write: Unanswered): void {
    const { message, body, room, state } = write;
    if (!room.route.send(state === 'sent' ? { ...message, isRepeated: true } : message, body))
      return;
    write.state = 'sent';
    room.route.hasWritten = true;
  }
}
