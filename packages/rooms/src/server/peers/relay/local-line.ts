/** Serves a page's rooms in the server that has its socket. The answers take the same way as those of other owners. */
import type { User } from '../../../app/rules.ts';
import { Output, type Outputs } from '../../connections/output.ts';
import type { RoomMessage } from '../../connections/page-rooms.ts';
import type { Page } from '../../connections/page.ts';
import type { MaybePromise } from '../../waiting.ts';
import { HeldRooms } from './held-rooms.ts';
import { afterDrain, type LineUser } from './line.ts';

export class LocalLine {
  readonly rooms: HeldRooms;
  readonly #user: LineUser;
  readonly #output: Output;
  #isClosed = false;

  constructor(user: LineUser, outputs: Outputs) {
    const { page } = user;
    const { services, changes, account, allowance, memberId, publicUser, writer } = page;
    const output = new Output({ send: ([frames]) => this.#pass(frames!) }, outputs);
    output.writer = writer!.key;
    const served: Page = {
      services,
      changes,
      account,
      allowance,
      memberId,
      publicUser,
      output,
      sharedNotice: () => user.hiddenNotice,
      user: (): MaybePromise<User> => page.user(),
    };
    this.#user = user;
    this.#output = output;
    this.rooms = new HeldRooms(served, writer!, user);
  }

  get isFull(): boolean {
    return this.rooms.hasTooManyWrites;
  }

  send(message: RoomMessage, body: Uint8Array): void {
    this.rooms.handle(message, body);
  }

  close(): void {
    this.#isClosed = true;
    this.rooms.close();
  }

  #pass(frames: Uint8Array): boolean {
    if (this.#isClosed) return true;
    const { page } = this.#user;
    this.#user.onFrames(frames);
    // Only a write shows whether the socket is full. The readers must know that before they send more.
    page.output.flush();
    if (page.output.isBlocked && !this.#output.isBlocked)
      afterDrain(page, () => {
        this.#output.isBlocked = false;
        page.changes.notify();
      });
    return !page.output.isBlocked;
  }
}
