import { Timer } from '../timer.ts';
import type { CopyUpdate } from '../link.ts';
import { copyKeyOf, type CopyName } from '../storage/format.ts';
import type { Context, Interest } from './part.ts';
import type { RoomTable } from './room-table.ts';
import { ViewWatches } from './view-watches.ts';

type CheckerContext = Pick<Context, 'clock' | 'server' | 'cache' | 'outbox'>;
type Rooms = Pick<RoomTable, 'add' | 'remove' | 'onAdded' | 'onAccess'>;

/** The joined rooms come first. */
const FIRST_MS = 1_000;
const PAUSE_MS = 100;
/** Then the next copy has its turn, because it may have rows that a view hides by now. */
const SLOW_MS = 1_000;
/** Each joins a room. */
const CATCHING_UP_MAX = 8;
const RETRY_MS = 30_000;
/** So many events stay of a copy that is too far behind to catch up. */
const EVENTS_KEPT = 50;

/**
 * After each connect, and when a view has changed, asks the server whether the copies that nobody uses may be kept, one after the other. A copy that
 * may have removed or replaced text catches up.
 */
export class Checker {
  readonly #context: CheckerContext;
  readonly #timer: Timer;
  /** What an interrupted round has left comes first in the next one. */
  readonly #due = new Set<string>();
  /** The copies of rows that were in use when the round began. Such a use can end before the server has vouched for the copy. */
  readonly #inUse = new Set<string>();
  readonly #rooms: Rooms;
  readonly #watches: ViewWatches;
  /** With whether each is done. */
  readonly #catchingUp = new Map<Interest, boolean>();

  constructor(context: CheckerContext, rooms: Rooms) {
    this.#rooms = rooms;
    this.#context = context;
    this.#timer = new Timer(context.clock);
    const watches = new ViewWatches(context, (key) => this.add(key));
    this.#watches = watches;
    context.cache.onReleased = (key) => {
      const wasUnchecked = this.#inUse.delete(key) && !context.cache.verified.has(key);
      const needsCheck = watches.onReleased(key) || this.#isUnconfirmed(key);
      // A copy that has failed to catch up would be asked about again and again.
      if (wasUnchecked || (needsCheck && !this.#isCatchingUp(key))) this.add(key);
    };
    rooms.onAdded = (interest) => {
      if (!this.#catchingUp.has(interest)) watches.onUse(interest.want.room);
    };
    rooms.onAccess = (room, isJoined) => (isJoined ? watches.onUse(room) : watches.onLeave(room));
  }

  start(): void {
    const { verified, spare, heads } = this.#context.cache;
    verified.clear();
    for (const key of spare) this.#due.add(key);
    for (const [key, { kind }] of heads)
      if (kind === 'rows' && !spare.has(key)) this.#inUse.add(key);
    if (this.#due.size > 0 && !this.#timer.isSet) this.#after(FIRST_MS);
    this.#watches.start();
  }

  /** Asks about one more copy. Call it only while online. */
  add(key: string): void {
    if (!this.#context.cache.spare.has(key)) return;
    this.#due.add(key);
    if (!this.#timer.isSet) this.#after(PAUSE_MS);
  }

  stop(onlyDone?: boolean): void {
    this.#timer.clear();
    if (!onlyDone) {
      this.#inUse.clear();
      this.#watches.stop();
    }
    for (const [interest, isDone] of this.#catchingUp)
      if (isDone || !onlyDone) {
        this.#rooms.remove(interest);
        this.#catchingUp.delete(interest);
      }
  }

  /** Whether a copy has rows that no server has confirmed. Those that were preloaded may be from before a restore. */
  #isUnconfirmed(key: string): boolean {
    const { cache, server } = this.#context;
    const head = cache.heads.get(key);
    const isUnconfirmed = head?.kind === 'rows' && !!head.position && !head.completeAtMs;
    return isUnconfirmed && server.welcome !== undefined;
  }

  #isCatchingUp(key: string): boolean {
    return [...this.#catchingUp.keys()].some(({ want }) => copyKeyOf(want as CopyName) === key);
  }

  #after(delayMs: number): void {
    this.#timer.set(delayMs, () => this.#next());
  }

  #catchUp({ kind, room, topic }: CopyName): void {
    const interest = {
      want: { kind, room, topic, seenOffset: -1, count: 0, keep: EVENTS_KEPT, isHidden: true },
      front: { add() {} },
      tell: ({ isReady }: CopyUpdate) => {
        if (!isReady || this.#catchingUp.get(interest)) return;
        this.#catchingUp.set(interest, true);
        this.#after(PAUSE_MS);
      },
    } as Interest;
    this.#catchingUp.set(interest, false);
    this.#rooms.add(interest);
  }

  #next(): void {
    this.stop(true);
    const { server, cache, outbox } = this.#context;
    for (const key of this.#due) {
      this.#due.delete(key);
      const head = cache.heads.get(key);
      const after = head?.position ?? head?.draft?.load?.position;
      if (!head || !after || !cache.spare.has(key)) continue;
      if (this.#catchingUp.size < CATCHING_UP_MAX) this.#after(SLOW_MS);
      const { room, topic } = head;
      const check = { type: 'check', room, topic, after, views: true, lists: true } as const;
      const isWatched = this.#watches.guard(key);
      return void server.request(check, (answer) => {
        const isLater = answer.type === 'failed' && answer.errorName === 'Unavailable';
        if (isLater) this.#due.add(key);
        const isUnchanged = cache.spare.has(key) && cache.heads.get(key) === head;
        if (answer.type === 'checked' && answer.verdict !== 'valid' && isUnchanged) {
          const isDenied = answer.verdict === 'denied';
          if (isDenied) cache.dropSpareOf(room);
          else cache.drop(key);
          outbox.strip((write) => write.room === room && (isDenied || write.topic === topic));
        } else if (answer.type === 'checked' && isUnchanged) {
          const stored = cache.digestOf(key);
          const { changedAt = -1, digest = stored } = answer;
          if (changedAt > after.offset || digest !== stored || head.draft)
            return this.#catchUp(head);
          if (isWatched()) cache.verified.add(key);
        }
        const pauseMs = isLater ? Math.max(FIRST_MS, RETRY_MS / this.#due.size) : PAUSE_MS;
        if (this.#due.size > 0) this.#after(pauseMs);
      });
    }
  }
}
