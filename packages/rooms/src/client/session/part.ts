import type { Clock, Random } from '@odradek/ports';
import { LACKS_NEWER, type Failure } from '../errors.ts';
import type { Kind, ToFront, Update, Want } from '../link.ts';
import { Timer, retryMs } from '../timer.ts';
import type { Follow } from './early-requests.ts';
import type { Outbox } from './outbox.ts';
import type { Sender } from './sender.ts';
import type { ServerLink } from './server-link.ts';
import type { CopyName } from '../storage/format.ts';
import type { Cache } from './cache.ts';

/** What the rooms of a session share. */
export interface Context {
  readonly clock: Clock;
  readonly random: Random;
  readonly server: ServerLink;
  readonly outbox: Outbox;
  readonly sender: Sender;
  readonly cache: Cache;
  /** Tells all fronts. */
  report(failure: Failure, room: string): void;
  /** The room was deleted, or the user may not read it any more. */
  onGone(room: string): void;
  /** A copy has caught up. */
  onLive(): void;
}

/** What one front wants under one id. */
export interface Interest<K extends Kind = Kind> {
  want: Want<K>;
  readonly front: { add(message: ToFront): void };
  tell(update: Update<K>): void;
}

export interface RoomState {
  readonly name: string;
  /** Whether requests for the room may be sent. */
  readonly isOpen: boolean;
  readonly denial: Failure | undefined;
  /** Has the part of an open copy begin anew. */
  restartCopy(name: CopyName): void;
}

/** Serves all interests of one kind in one room and topic. It lives as long as there are any. */
export abstract class Part<K extends Kind = Kind> {
  readonly interests = new Set<Interest<K>>();
  protected readonly context: Context;
  protected readonly room: RoomState;
  protected readonly retry: Timer;
  protected failures = 0;
  readonly #toldOfNewer = new WeakSet<Interest<K>>();

  constructor(context: Context, room: RoomState) {
    this.context = context;
    this.room = room;
    this.retry = new Timer(context.clock);
  }

  /** An interest is new, or its want has changed. */
  abstract wanted(interest: Interest<K>): void;

  /** The room has opened or closed, or the server has turned out to be unreachable. Earlier requests have ended. */
  abstract restart(): void;

  /** The last interest has gone, or the session ends. */
  abstract close(): void;

  /** What `restart` would ask in an open room, if that is known. */
  nextFollow?(): Follow | undefined;

  /** An interest has gone, and others are left. */
  released(): void {}

  /** The user may no longer read the room. `restart` follows. */
  forget(): void {}

  /** The server has left out rows of a newer version. A tab that comes later has to learn that, too. */
  protected tellOfNewer(interest: Interest<K>): void {
    if (this.#toldOfNewer.has(interest)) return;
    this.#toldOfNewer.add(interest);
    interest.front.add({ type: 'error', failure: LACKS_NEWER, room: this.room.name });
  }

  /** Repeats a request that may succeed later, and returns whether it does. */
  protected retries({ errorName }: Failure, again: () => void): boolean {
    if (!['Unavailable', 'NotJoined', 'PageOutdated'].includes(errorName)) return false;
    this.retry.set(retryMs(this.context.random, this.failures++), again);
    return true;
  }
}

export { recordsOf } from './records-of.ts';

export const failureOf = ({ errorName, reason }: Failure): Failure => ({ errorName, reason });
