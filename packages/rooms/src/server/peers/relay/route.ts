/** A page's way to one owner. It opens one line after the other, until it is closed. */
import type { TimerHandle } from '@odradek/ports';
import type { FromServer } from '../../../wire/messages.ts';
import type { Outputs } from '../../connections/output.ts';
import type { PageConnection } from '../../connections/page-connection.ts';
import type { Bye } from '../../connections/page-login.ts';
import { mayHide, type RoomMessage } from '../../connections/page-rooms.ts';
import type { Owner } from '../shares/api.ts';
import { retryPauseMs } from '../../waiting.ts';
import { NOTICE_AFTER_MS, type HeldRooms } from './held-rooms.ts';
import type { LineUser } from './line.ts';
import { LocalLine } from './local-line.ts';
import { passFrames, type FrameObserver } from './pass-frames.ts';
import { RemoteLine } from './remote-line.ts';

const RETRY_MS_MAX = 2000;
/** A line that is lost sooner after the one before continues the same trouble. */
const STABLE_MS = 20_000;
const NO_BODY = /* @__PURE__ */ new Uint8Array(0);

export interface RouteUser extends Pick<LineUser, 'page' | 'doubt' | 'hiddenNotice'> {
  readonly outputs: Outputs;
  onRecords(id: number): void;
  onAnswer(message: FromServer): void;
  /** The owner listens, and knows nothing of the page's rooms. */
  onOpen(route: Route): void;
  onLost(route: Route): void;
  onLate(route: Route): void;
}

export class Route implements LineUser, FrameObserver {
  readonly owner: Owner;
  readonly page: PageConnection;
  isOpen = false;
  roomCount = 0;
  /** Since when it has no rooms. */
  idleMs = 0;
  hasWritten = false;
  readonly #user: RouteUser;
  #line: LocalLine | RemoteLine | undefined;
  #bye: Bye | undefined;
  /** Whether the owner waits for the page's answer to a ping of its own. */
  #hasPinged = false;
  #timer: TimerHandle | undefined;
  #trouble: { readonly firstMs: number; lastMs: number; failures: number } | undefined;

  constructor(user: RouteUser, owner: Owner) {
    this.owner = owner;
    this.page = user.page;
    this.#user = user;
    this.#connect();
  }

  get doubt(): LineUser['doubt'] {
    return this.#user.doubt;
  }

  get hiddenNotice(): LineUser['hiddenNotice'] {
    return this.#user.hiddenNotice;
  }

  get localRooms(): HeldRooms | undefined {
    return this.#line instanceof LocalLine ? this.#line.rooms : undefined;
  }

  get isFull(): boolean {
    return this.#line?.isFull ?? false;
  }

  get isBlocked(): boolean {
    return this.#line instanceof RemoteLine && this.#line.isBlocked;
  }

  /** Returns false, and sends nothing, unless it is open. */
  send(message: RoomMessage, body: Uint8Array = NO_BODY): boolean {
    if (!this.isOpen) return false;
    this.#line!.send(message, body);
    return true;
  }

  passNewToken(): void {
    if (this.isOpen && this.#line instanceof RemoteLine) this.#line.passNewToken();
  }

  passPong(): void {
    if (!this.#hasPinged) return;
    this.#hasPinged = false;
    if (this.#line instanceof RemoteLine) this.#line.send({ type: 'pong' });
    else this.localRooms?.onPong();
  }

  onFrames(frames: Uint8Array): void {
    try {
      passFrames(frames, this, this.page.output);
      if (this.#bye !== undefined) this.#dismissed(this.#bye);
    } catch (error) {
      this.page.fail(error);
    }
  }

  onRecords(id: number): void {
    this.#user.onRecords(id);
  }

  onMessage(message: FromServer): boolean {
    switch (message.type) {
      case 'welcome':
        this.isOpen = true;
        this.#clearTimer();
        this.passNewToken();
        this.#user.onOpen(this);
        return false;
      case 'bye':
        this.#bye = message;
        return false;
      case 'ping':
        this.#hasPinged = true;
        return true;
      case 'renew':
        // The entrance asks for the same token in time.
        return false;
      default:
        this.#user.onAnswer(message);
        return true;
    }
  }

  onLost(cause?: Error): void {
    const { clock, random } = this.page.services;
    const nowMs = clock.monotonicMs();
    this.cutOff();
    if (this.#trouble === undefined || nowMs - this.#trouble.lastMs > STABLE_MS)
      this.#trouble = { firstMs: nowMs, lastMs: nowMs, failures: 0 };
    this.#trouble.lastMs = nowMs;
    const pauseMs = retryPauseMs(random, ++this.#trouble.failures, RETRY_MS_MAX);
    this.#timer = clock.setTimeout(() => this.#connectAgain(), pauseMs);
    if (nowMs - this.#trouble.firstMs >= NOTICE_AFTER_MS) this.#tellLate(cause?.message);
    this.#user.onLost(this);
  }

  /** Closes the line to an owner that may not have said all. A `hidden` that it was holding back would be lost with it. */
  cutOff(): void {
    const isRemote = this.isOpen && this.owner !== 'self';
    if (isRemote && mayHide(this.page.services.app, undefined)) this.hiddenNotice.request();
    this.close();
  }

  close(): void {
    this.#clearTimer();
    this.#line?.close();
    this.#line = this.#bye = undefined;
    this.isOpen = false;
    this.#hasPinged = false;
  }

  #connect(): void {
    const { owner } = this;
    this.isOpen = owner === 'self';
    this.#line =
      owner === 'self' ? new LocalLine(this, this.#user.outputs) : new RemoteLine(this, owner);
    if (this.isOpen) return;
    const tell = (): void => this.#tellLate('it has not welcomed the page');
    this.#timer = this.page.services.clock.setTimeout(tell, NOTICE_AFTER_MS);
  }

  #clearTimer(): void {
    if (this.#timer !== undefined) this.page.services.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #tellLate(reason: string | undefined): void {
    this.page.services.warnings.warn('pages wait for the server of their rooms', { reason });
    this.#user.onLate(this);
  }

  #connectAgain(): void {
    try {
      this.#connect();
      if (this.isOpen) this.#user.onOpen(this);
    } catch (error) {
      this.page.fail(error);
    }
  }

  /** Unless the owner is starting or leaving, it means the page: that has lost its login, or must verify its writes. */
  #dismissed({ errorName, reason, returnMs }: Bye): void {
    if (errorName === 'Unavailable' && (!this.isOpen || returnMs !== undefined))
      this.onLost(new Error(reason));
    else this.page.end({ errorName, reason });
  }
}
