/** The rooms of a page that this server serves. Messages for a room wait while the server catches up with its share. */
import { problemOfRoom } from '../../../records/keys.ts';
import type { FromServer } from '../../../wire/messages.ts';
import { PageRooms, type RoomMessage } from '../../connections/page-rooms.ts';
import type { Page } from '../../connections/page.ts';
import type { Writer } from '../../log/writes/write.ts';
import { COSTS } from '../../users/accounts.ts';
import type { LineUser } from './line.ts';

export const NOTICE_AFTER_MS = 3000;

export const delayOf = (room: string, sequence?: number): FromServer => ({
  type: 'delayed',
  room,
  sequence,
  errorName: 'ClusterUnavailable',
  reason: 'the server of this room is not ready: it goes on when that one or another is',
});

/** `onLost` is called when the server does not have one of the rooms, or not any more. */
type Holder = Omit<LineUser, 'hiddenNotice' | 'onFrames'>;

interface Waiting {
  readonly message: RoomMessage;
  readonly body: Uint8Array;
  readonly heldBytes: number;
}

export class HeldRooms extends PageRooms {
  readonly #page: Page;
  readonly #holder: Holder;
  #waiting: Map<string, Waiting[]> | undefined;

  constructor(page: Page, writer: Writer, holder: Holder) {
    super(page, writer);
    this.#page = page;
    this.#holder = holder;
    // While a first attempt was held up on its way here, the page may have repeated it through another server.
    writer.mayBeRepeated = true;
    if (holder.doubt !== undefined) this.hiddenNotice.doubt = holder.doubt;
  }

  override get hasTooManyWrites(): boolean {
    return this.#waiting ? this.#page.account.hasTooManyWrites : super.hasTooManyWrites;
  }

  override handle(message: RoomMessage, body: Uint8Array): void {
    const queue = this.#queueOf(message);
    if (queue === undefined) return super.handle(message, body);
    const heldBytes = COSTS.text + 2 * JSON.stringify(message).length + body.length;
    this.#page.account.writeBytes += heldBytes;
    queue.push({ message, body, heldBytes });
  }

  onRelease(isReleased: (room: string) => boolean): void {
    if (this.uses(isReleased)) this.#holder.onLost();
  }

  override close(): void {
    for (const room of this.#waiting?.keys() ?? []) this.#take(room);
    super.close();
  }

  #queueOf(message: RoomMessage): Waiting[] | undefined {
    if (!('room' in message)) {
      const isMeant = ({ message: earlier }: Waiting): boolean =>
        'id' in message
          ? 'id' in earlier && earlier.id === message.id
          : 'sequence' in earlier && earlier.sequence === message.sequence;
      return this.#waiting && [...this.#waiting.values()].find((queue) => queue.some(isMeant));
    }
    const { room } = message;
    const known = this.#waiting?.get(room);
    if (known || this.#page.services.shares!.holds(room) || problemOfRoom(room)) return known;
    const queue: Waiting[] = [];
    (this.#waiting ??= new Map()).set(room, queue);
    this.#serveWhenHeld(room).catch((error: unknown) => this.#holder.page.fail(error));
    // It rejects only when the connection closes.
    this.#tellIfLate(room).catch(() => {});
    return queue;
  }

  async #serveWhenHeld(room: string): Promise<void> {
    const { services, changes } = this.#page;
    await Promise.allSettled([services.shares!.whenHeld(room)]);
    if (!this.#waiting?.has(room)) return;
    if (!services.shares!.holds(room)) return this.#holder.onLost();
    for (const { message, body } of this.#take(room)) super.handle(message, body);
    changes.notify();
  }

  async #tellIfLate(room: string): Promise<void> {
    const { changes, output } = this.#page;
    await changes.until(() => !this.#waiting?.has(room), NOTICE_AFTER_MS);
    for (const { message } of this.#waiting?.get(room) ?? [])
      if (message.type === 'join') output.send(delayOf(room));
      else if (message.type === 'write') output.send(delayOf(room, message.sequence));
  }

  #take(room: string): Waiting[] {
    const queue = this.#waiting!.get(room)!;
    if (this.#waiting!.delete(room) && this.#waiting!.size === 0) this.#waiting = undefined;
    for (const { heldBytes } of queue) this.#page.account.writeBytes -= heldBytes;
    return queue;
  }
}
