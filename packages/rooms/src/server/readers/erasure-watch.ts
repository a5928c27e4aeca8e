/**
 * Serves `erasuresOf` for a page that shows a copy which the server does not follow. It sends `live`, and ends with `failed`
 * when the copy may have something that the page must drop. Until then it needs no timer, so the server can be suspended.
 */
import type { Position } from '../../records/room-record.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { RoomListener } from '../log/record-router.ts';
import type { Request, RoomAccess } from './recipient.ts';
import type { SavedRequest } from './saved-request.ts';

export interface WatchedCopy {
  readonly id: number;
  readonly topic: string;
  /** Undefined if the copy has no records. */
  readonly after?: Position | undefined;
}

export class ErasureWatch implements Request, RoomListener {
  readonly #copy: WatchedCopy;
  readonly #membership: RoomAccess;
  readonly #onEnd: () => void;
  #partition: FollowedPartition | undefined;
  #openTasks = 0;
  #hasEnded = false;

  constructor(copy: WatchedCopy, membership: RoomAccess, isResumed: boolean, onEnd: () => void) {
    this.#copy = copy;
    this.#membership = membership;
    this.#onEnd = onEnd;
    if (!isResumed) membership.page.output.send({ type: 'live', id: copy.id });
    this.#endIf(async () => !(await this.#listen()) || (await this.#isOutdated()));
  }

  onRecord(): void {}

  onMark(): void {
    this.#endIf(() => this.#isOutdated());
  }

  doubtView(): void {
    if (this.#copy.after) this.#endIf(async () => true);
  }

  /** A resumed watch looks at the store again, so it needs no offset. */
  save(): SavedRequest | undefined {
    return this.#openTasks > 0 ? undefined : { ...this.#copy, type: 'erasures', nextOffset: -1 };
  }

  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#partition?.router.remove(this.#membership.room, this);
    this.#onEnd();
    this.#membership.page.changes.notify();
  }

  /** Resolves with false if no version of the app has the topic. */
  async #listen(): Promise<boolean> {
    const { room, page } = this.#membership;
    const { app, logs, otherTopics } = page.services;
    const { topic, after } = this.#copy;
    if (after === undefined) return true;
    if (!app.topics.has(topic) && !(await otherTopics.read(topic))) return false;
    if (this.#hasEnded) return true;
    this.#partition = logs.of(topic, room).partition;
    this.#partition.router.add(room, this);
    return true;
  }

  async #isOutdated(): Promise<boolean> {
    const partition = this.#partition;
    if (partition === undefined) return false;
    const state = await partition.ask(({ rooms }) => rooms.get(this.#membership.room));
    const changedAt = partition.hasRows ? -1 : state.changedAt;
    return Math.max(state.deletedAt, state.erasedAt, changedAt) > this.#copy.after!.offset;
  }

  /** It also ends if `isDue` fails, because the page then asks for itself. */
  #endIf(isDue: () => Promise<boolean>): void {
    const membership = this.#membership;
    const { changes, output } = membership.page;
    const task = async (): Promise<void> => {
      if (!(await isDue().catch(() => true))) return;
      membership.rouse();
      await changes.until(() => this.#hasEnded || membership.state === 'granted');
      if (this.#hasEnded) return;
      const reason = 'the copy has to be checked';
      output.send({ type: 'failed', id: this.#copy.id, errorName: 'Unavailable', reason });
      this.end();
    };
    this.#openTasks++;
    // It rejects only when the connection closes.
    task().then(
      () => this.#openTasks--,
      () => {},
    );
  }
}
