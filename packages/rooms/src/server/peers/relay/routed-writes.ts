/** The unanswered writes of a page at its entrance. It repeats them at a new owner as the page would on a new connection. */
import type { FromPage, MessageOf } from '../../../wire/messages.ts';
import { CANCELLED } from '../../connections/page-write.ts';
import { PageLedger, heldBytesOf, type PageEntry } from '../../connections/page-ledger.ts';
import { BYTES_PER_RECORD } from '../../users/allowance.ts';
import { delayOf } from './held-rooms.ts';
import type { RoomFilter, RoutedRoom, Routing } from './routed-room.ts';

interface RoutedWrite extends PageEntry<RoutedWrite> {
  message: MessageOf<FromPage, 'write'>;
  readonly body: Uint8Array;
  readonly routed: RoutedRoom;
  state: 'over-rate' | 'unsent' | 'sent';
}

export class RoutedWrites extends PageLedger<RoutedWrite> {
  readonly #routing: Routing;

  constructor(routing: Routing) {
    super(routing.page, routing);
    this.#routing = routing;
  }

  /** Throws `InvalidFrame` or `MalformedFrame`. */
  add(message: RoutedWrite['message'], body: Uint8Array): void {
    const { sequence, room } = message;
    const bytes = body.length;
    this.checkLimits(sequence, bytes);
    const heldBytes = heldBytesOf(message, bytes);
    const routed = this.#routing.routes.use(room);
    const write: RoutedWrite = {
      sequence,
      room,
      bytes,
      heldBytes,
      message,
      body,
      routed,
      state: 'over-rate',
    };
    this.push(write);
    this.admit(write);
  }

  withdraw(sequence: number): void {
    const write = this.find(sequence);
    if (write === undefined) return;
    write.message = { ...write.message, isCancelled: true };
    if (write.state === 'sent') return void write.routed.route.send({ type: 'withdraw', sequence });
    // Only an owner can find out what has become of an earlier attempt.
    if (write.message.isRepeated) return;
    const { allowance, output } = this.page;
    allowance.take('requestsPerSecond', Math.floor(write.bytes / BYTES_PER_RECORD));
    output.send({ type: 'refused', sequence, ...CANCELLED });
    this.end(sequence);
  }

  end(sequence: number): void {
    const write = this.find(sequence);
    if (write === undefined) return;
    this.remove(write);
    this.#routing.routes.release(write.routed);
    this.page.changes.notify();
  }

  repeat(isMeant: RoomFilter): void {
    for (const write of this.values())
      if (write.state !== 'over-rate' && isMeant(write.routed)) this.#send(write);
  }

  /** Of the first write of each room. */
  tellDelay(isMeant: RoomFilter): void {
    const told = new Set<RoutedRoom>();
    for (const { routed, sequence } of this.values()) {
      if (isMeant(routed) && !told.has(routed))
        this.page.output.send(delayOf(routed.name, sequence));
      told.add(routed);
    }
  }

  protected onAdmitted(write: RoutedWrite): void {
    write.state = 'unsent';
    try {
      this.#send(write);
    } catch (error) {
      // The caller may be a timer.
      this.#routing.page.fail(error);
    }
  }

  protected abandon({ sequence }: RoutedWrite): void {
    this.end(sequence);
  }

  #send(write: RoutedWrite): void {
    const { message, body, routed, state } = write;
    if (!routed.route.send(state === 'sent' ? { ...message, isRepeated: true } : message, body))
      return;
    write.state = 'sent';
    routed.route.hasWritten = true;
  }
}
