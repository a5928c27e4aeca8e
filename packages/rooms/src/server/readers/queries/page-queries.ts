/**
 * Lets all of a page's live queries of one topic in one room advance together. It acts in a microtask, and so between two
 * batches, which is between two mutations.
 */
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { Later } from '../../waiting.ts';
import type { RoomAccess } from '../recipient.ts';
import { blankRecord, positionOf } from './made-records.ts';

/**
 * On a connection that is slower than the writes, answers can take turns: whenever one has caught up, another has fallen
 * behind again. After so many times they no longer wait for each other.
 */
const MISSED_MOMENTS_MAX = 3;

export interface Moment {
  /** Undefined in an empty log. */
  blank(): LogRecord | undefined;
  /** The first call may read the store. */
  ownSequence(): number | undefined;
  readonly deletedAt: number;
  readonly erasedAt: number;
}

export interface Member {
  readonly kind: 'head' | 'table' | 'range';
  /** Since the last moment. */
  readonly hasSentRows: boolean;
  /** How often it has caught up on a full connection since its last moment. */
  readonly missedMoments: number;
  /** Sends what it has at hand, and begins its other work. The others wait for one that is 'working', but not 'behind'. */
  prepare(): 'ready' | 'working' | 'behind';
  /** Returns whether it had anything to tell. */
  complete(moment: Moment): boolean;
  /** It will tell the next moment, also if nothing of it has changed. */
  move(): void;
  /** For one that is 'working'. The others go on without it. */
  stayBehind(): void;
  /** The page is about to show a later state of another answer than it has of this one. */
  onOvertaken(): void;
  onErasure(mark: LogRecord): void;
  /** A row of this table has been written in a later version than the app's. */
  onNewerRow(table: string): void;
  /** Such a row has been replaced or deleted. */
  onNewerRowGone(): void;
  onDeleted(): void;
  giveUp(error: unknown): void;
}

interface Room {
  /** If so, `advanceSoon` is called afterwards. */
  waitsForRound(page: PageQueries): boolean;
  onEmpty(page: PageQueries, writer: string): void;
  settle(): void;
}

export class PageQueries {
  readonly advanceSoon: () => void = new Later(() => {
    if (this.#touched.size === 0) return;
    this.#partition
      .ask((store) => this.#advance(store))
      .catch((error: unknown) => this.#all().forEach((member) => member.giveUp(error)));
  }).request;

  readonly #membership: RoomAccess;
  readonly #partition: FollowedPartition;
  readonly #room: Room;
  readonly #members: Record<Member['kind'], Set<Member>> = {
    head: new Set(),
    table: new Set(),
    range: new Set(),
  };
  readonly #touched = new Set<Member>();
  #ownSequence: number | undefined | 'unknown' = 'unknown';
  #waitsForPage = false;

  constructor(membership: RoomAccess, partition: FollowedPartition, room: Room) {
    this.#membership = membership;
    this.#partition = partition;
    this.#room = room;
  }

  get isIdle(): boolean {
    return this.#touched.size === 0;
  }

  add(member: Member): void {
    this.#members[member.kind].add(member);
  }

  remove(member: Member): void {
    this.#members[member.kind].delete(member);
    if (this.#touched.delete(member)) this.advanceSoon();
    if (Object.values(this.#members).every(({ size }) => size === 0))
      this.#room.onEmpty(this, this.#membership.page.output.writer!);
  }

  /** Delivers the changes of rows with parents that have waited for the end of their batch. */
  settle(): void {
    this.#room.settle();
  }

  touch(member: Member): void {
    this.#touched.add(member);
    this.advanceSoon();
  }

  /** One answer is about to show a state by itself. */
  beforeLoneMoment(): void {
    for (const member of this.#touched) member.onOvertaken();
  }

  /** A page can follow a whole table without the head, and has to end its prediction there, too. */
  onOwnWrite(): void {
    this.#ownSequence = 'unknown';
    for (const member of [...this.#members.head, ...this.#members.table]) member.move();
  }

  onErasure(mark: LogRecord): void {
    for (const member of this.#all()) member.onErasure(mark);
  }

  onNewerRow(table: string): void {
    for (const member of this.#all()) member.onNewerRow(table);
  }

  onNewerRowGone(): void {
    for (const member of this.#all()) member.onNewerRowGone();
  }

  onDeleted(): void {
    for (const member of this.#all()) member.onDeleted();
  }

  #all(): Member[] {
    return Object.values(this.#members).flatMap((members) => [...members]);
  }

  #advance(store: RoomStore): void {
    const membership = this.#membership;
    const touched = this.#touched;
    this.settle();
    membership.rouse();
    const working: Member[] = [];
    let isOverdue = false;
    for (const member of touched) {
      const state = member.prepare();
      if (state === 'behind') touched.delete(member);
      else if (state === 'working') working.push(member);
      else isOverdue ||= member.missedMoments >= MISSED_MOMENTS_MAX;
    }
    if (working.length > 0 && !isOverdue) return;
    if (touched.size === 0 || this.#room.waitsForRound(this)) return;
    for (const member of working) {
      member.stayBehind();
      touched.delete(member);
    }
    // A page that is blocked by the last rows of each moment would never get the end of one.
    const mayTell =
      membership.maySend ||
      (membership.state === 'granted' && [...touched].some((it) => it.hasSentRows));
    if (!mayTell) return this.#waitForPage();
    const moment = this.#momentIn(store);
    membership.page.output.together(() => {
      let hasTold = false;
      for (const member of touched)
        if (member.kind !== 'head' && member.complete(moment)) hasTold = true;
      for (const head of this.#members.head) {
        if (hasTold) head.move();
        if (head.prepare() === 'ready') head.complete(moment);
      }
      touched.clear();
    });
  }

  #momentIn({ rooms, writes }: RoomStore): Moment {
    const { room, page } = this.#membership;
    const partition = this.#partition;
    let blank: LogRecord | undefined;
    const { deletedAt, erasedAt } = rooms.get(room);
    return {
      blank: () =>
        partition.nextOffset > 0 ? (blank ??= blankRecord(positionOf(partition))) : undefined,
      ownSequence: () => {
        if (this.#ownSequence === 'unknown')
          this.#ownSequence = writes.last(room, page.output.writer!);
        return this.#ownSequence;
      },
      deletedAt,
      erasedAt,
    };
  }

  #waitForPage(): void {
    if (this.#waitsForPage) return;
    this.#waitsForPage = true;
    const goOn = (): void => {
      this.#waitsForPage = false;
      this.advanceSoon();
    };
    this.#membership.page.changes
      .until(() => this.#membership.maySend || this.#touched.size === 0)
      .then(goOn, () => {});
  }
}
