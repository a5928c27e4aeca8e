/**
 * The accepted writes that a browser keeps, oldest first. Only a summary of each room and topic is in memory. The
 * methods read before they change, and return a function for when the transaction has succeeded.
 */
import type { RoomRecord } from '../../records/room-record.ts';
import { DENIED_MS, type FromServer, type MessageOf, type Receipt } from '../../wire/messages.ts';
import { encodeContent } from '../../wire/records.ts';
import { KEPT, KEPT_HEAD, KEPT_LANES, LAST_RECEIPTS, laneKeyOf } from './format.ts';
import type { KeptHead, KeptLane, KeptWrite, LastReceipt } from './format.ts';
import { withForgotten } from './last-receipts.ts';
import type { StorageTransaction } from './storage.ts';

/** What a write costs besides its body. It limits their number. */
const WRITE_BYTES = 200;
/**
 * With more, a lane is forgotten with its last write, and a `LastReceipt` stands for it. If a denial has taken that write, an
 * older lane without writes is forgotten instead.
 */
const LANES_MAX = 1_000;
/** The limit for the lanes of a topic whose partitions no server has told. The writes alone can fill about as many. */
const UNPLACED_LANES_MAX = 100_000;
/** So many writes expire in one transaction, which keeps new ones waiting. */
const EXPIRED_MAX = 500;
const EMPTY: KeptHead = { first: 0, next: 0, bytes: 0 };
const NEW_LANE: Partial<KeptLane> = { restartedMs: 0 };

export type Review = MessageOf<FromServer, 'reviewed'> & { readonly edited: readonly RoomRecord[] };

export interface Partitions {
  /** Undefined if no server has told it. */
  countOf(topic: string): number | undefined;
  /** A lane had to be forgotten without that number, so its loss may go unnoticed. */
  onUnplaced(): void;
}

type LaneChanges = Map<string, KeptLane | undefined>;

const bytesOf = ({ body }: Pick<KeptWrite, 'body'>): number => WRITE_BYTES + body!.length;
const headOf = async (transaction: StorageTransaction): Promise<KeptHead> =>
  ((await transaction.get(KEPT_HEAD, 0)) as KeptHead | undefined) ?? EMPTY;
const isEmpty = ({ dropped, newest }: KeptLane): boolean => dropped?.[0] === newest[0];

/** A denial takes the lane's writes, but leaves the newest receipt, so that a later loss is reported. */
export function afterDenial(
  lane: KeptLane,
  newestFirst: readonly KeptWrite[],
): { lane: KeptLane; left: Receipt[] } {
  const droppedCall = newestFirst.find((it) => it.isOutside)?.receipt ?? lane.droppedCall;
  return { lane: { ...lane, dropped: lane.newest, droppedCall }, left: [lane.newest] };
}

/** Whether the server's `voidUpToMs` takes anything from the lane. */
export const isVoided = (lane: KeptLane, voidUpToMs: number): boolean =>
  voidUpToMs === DENIED_MS ? !isEmpty(lane) : voidUpToMs >= lane.oldest[2];

export class KeptWrites {
  /** By `laneKeyOf`. */
  readonly lanes: Map<string, KeptLane>;
  lastReceipts: readonly LastReceipt[];
  /** While it is set, the writes that were kept before this time are being removed. */
  expiryMs: number | undefined;
  /** While it is set, half of the space is being freed. */
  isCrowded = false;
  /** By `laneKeyOf`, the places of the writes up to `after`. Some of them may be empty by now. */
  index: { after: number; readonly places: Map<string, Set<number>> } | undefined;
  readonly #budgetBytes: number;
  readonly #partitions: Partitions;

  constructor(
    lanes: readonly KeptLane[],
    budgetBytes: number,
    partitions: Partitions,
    lastReceipts: readonly LastReceipt[] = [],
  ) {
    this.lastReceipts = lastReceipts;
    this.lanes = new Map(lanes.map((lane) => [laneKeyOf(lane), lane]));
    this.#budgetBytes = budgetBytes;
    this.#partitions = partitions;
  }

  /** Newest first. */
  async list(transaction: StorageTransaction, lane: KeptLane): Promise<KeptWrite[]> {
    return ((await transaction.list(KEPT)) as KeptWrite[])
      .filter(({ room, topic }) => room === lane.room && topic === lane.topic)
      .reverse();
  }

  /** As `list`, for a caller that goes through all lanes. Only the first call reads the writes of the others. */
  async listByIndex(transaction: StorageTransaction, lane: KeptLane): Promise<KeptWrite[]> {
    const index = (this.index ??= { after: -1, places: new Map<string, Set<number>>() });
    const { places } = index;
    const own = laneKeyOf(lane);
    const read = async (): Promise<KeptWrite[]> => {
      const writes = Array.from(places.get(own) ?? [], (place) => transaction.get(KEPT, place));
      return ((await Promise.all(writes)).filter(Boolean) as KeptWrite[]).reverse();
    };
    const known = await read();
    if (known[0] && known[0].receipt[0] === this.lanes.get(own)?.newest[0]) return known;
    const later = await transaction.list(KEPT, undefined, { after: index.after });
    for (const write of later as KeptWrite[]) {
      const key = laneKeyOf(write);
      places.set(key, (places.get(key) ?? new Set<number>()).add(write.place));
      index.after = write.place;
    }
    return read();
  }

  /** Also removes the oldest writes, as far as they have expired or their space is needed. */
  async add(
    transaction: StorageTransaction,
    writes: readonly Omit<KeptWrite, 'place'>[],
  ): Promise<() => void> {
    const { expiryMs, isCrowded } = this;
    if (writes.length === 0 && expiryMs === undefined && !isCrowded) return () => {};
    const head = await headOf(transaction);
    const added = writes.map((write, at) => Object.assign(write, { place: head.next + at }));
    const next = head.next + added.length;
    let { first, bytes } = head;
    for (const write of added) bytes += bytesOf(write);
    const bytesMax = isCrowded ? head.bytes / 2 : this.#budgetBytes;
    const removed: KeptWrite[] = [];
    const mayExpire = (): boolean => expiryMs !== undefined && first < head.first + EXPIRED_MAX;
    for (; first < next && (bytes > bytesMax || mayExpire()); first++) {
      const oldest =
        added[first - head.next] ?? ((await transaction.get(KEPT, first)) as KeptWrite | undefined);
      if (oldest === undefined) continue;
      if (bytes <= bytesMax && oldest.keptAtMs >= expiryMs!) break;
      removed.push(oldest);
      bytes -= bytesOf(oldest);
    }
    for (const write of added) transaction.put(KEPT, write.place, write);
    for (const { place } of removed) transaction.delete(KEPT, place);
    transaction.put(KEPT_HEAD, 0, { first, next, bytes } satisfies KeptHead);
    const isExpired = first < head.first + EXPIRED_MAX && expiryMs !== undefined;
    const done = this.#change(
      transaction,
      ...this.#changesOf(added, removed, isExpired ? expiryMs : undefined),
    );
    return () => {
      done();
      if (isCrowded) this.isCrowded = false;
      if (isExpired) this.expiryMs = undefined;
    };
  }

  /** Removes the text that was taken back. An edited event gets its present content. */
  async review(
    transaction: StorageTransaction,
    key: string,
    { edited, position: reviewed, voidUpToMs }: Review,
    isGone: ((offset: number, acceptedMs: number) => boolean) | undefined,
  ): Promise<() => void> {
    if (!this.lanes.has(key)) return () => {};
    const lane = { ...this.lanes.get(key)!, reviewed };
    if (isGone === undefined) return this.#change(transaction, new Map([[key, lane]]));
    const stays = ([, offset, acceptedMs]: Receipt): boolean => !isGone(offset, acceptedMs);
    const kept = await this.list(transaction, lane);
    if (voidUpToMs === DENIED_MS) {
      const denied = afterDenial(lane, kept);
      return this.remove(transaction, denied.lane, kept, denied.left);
    }
    const left = kept.map(({ receipt }) => receipt);
    if (lane.dropped) left.push(lane.dropped);
    const bodies = new Map(edited.map((event) => [event.offset, encodeContent(event)]));
    const removed = kept.filter(({ receipt }) => !stays(receipt) || bodies.has(receipt[1]));
    const replacing = removed
      .filter(({ receipt }) => stays(receipt))
      .map((write) => ({ ...write, body: bodies.get(write.receipt[1]) }));
    return this.remove(transaction, lane, removed, left.filter(stays), replacing);
  }

  /** Removes writes of a lane. `left` has the receipts of its others, newest first. */
  async remove(
    transaction: StorageTransaction,
    lane: KeptLane,
    writes: readonly KeptWrite[],
    left: readonly Receipt[],
    replacing: readonly KeptWrite[] = [],
  ): Promise<() => void> {
    const head = await headOf(transaction);
    const stored = await Promise.all(writes.map(({ place }) => transaction.get(KEPT, place)));
    let { bytes } = head;
    for (const write of writes.filter((_, at) => stored[at] !== undefined)) {
      transaction.delete(KEPT, write.place);
      bytes -= bytesOf(write);
    }
    for (const write of replacing) {
      transaction.put(KEPT, write.place, write);
      bytes += bytesOf(write);
    }
    transaction.put(KEPT_HEAD, 0, { ...head, bytes });
    const [newest, oldest] = [left[0], left.at(-1)!];
    const dropped = lane.dropped?.[0] === oldest?.[0] ? lane.dropped : undefined;
    const droppedCall = dropped && lane.droppedCall;
    const rest = newest && { ...lane, newest, oldest, dropped, droppedCall };
    const changes: LaneChanges = new Map([[laneKeyOf(lane), rest]]);
    if (!rest || !isEmpty(rest) || !this.#mayForget(rest))
      return this.#change(transaction, changes);
    const forgotten = this.#oldestEmpty(rest);
    changes.set(laneKeyOf(forgotten), undefined);
    return this.#change(transaction, changes, this.#withForgotten(this.lastReceipts, forgotten));
  }

  removeLastReceipt(transaction: StorageTransaction, last: LastReceipt): () => void {
    const others = this.lastReceipts.filter((it) => it !== last);
    return this.#change(transaction, new Map(), others);
  }

  #mayForget({ topic }: KeptLane): boolean {
    const { size } = this.lanes;
    return size > LANES_MAX && (size > UNPLACED_LANES_MAX || !!this.#partitions.countOf(topic));
  }

  #withForgotten(all: readonly LastReceipt[], lane: KeptLane): readonly LastReceipt[] {
    const count = this.#partitions.countOf(lane.topic);
    if (!count) this.#partitions.onUnplaced();
    return withForgotten(all, lane, count ?? 1);
  }

  /** A restore loses the newest writes, so the receipt of this lane is the least likely to be needed. */
  #oldestEmpty(emptied: KeptLane): KeptLane {
    let oldest = emptied;
    for (const lane of this.lanes.values())
      if (isEmpty(lane) && lane.keptAtMs < oldest.keptAtMs && this.#mayForget(lane)) oldest = lane;
    return oldest;
  }

  #changesOf(
    added: readonly KeptWrite[],
    removed: readonly KeptWrite[],
    expiryMs: number | undefined,
  ): [LaneChanges, readonly LastReceipt[]] {
    const changes: LaneChanges = new Map();
    let { lastReceipts } = this;
    const laneOf = (key: string): KeptLane | undefined =>
      changes.has(key) ? changes.get(key) : this.lanes.get(key);
    for (const { room, topic, receipt, keptAtMs, isOutside } of added) {
      const key = laneKeyOf({ room, topic });
      const lane = laneOf(key) ?? NEW_LANE;
      const { oldest = receipt, dropped, droppedCall, reviewed: last, restartedMs } = lane;
      // The answer to a write can come after a review has passed its removal.
      const reviewed = last && last.offset < receipt[1] ? last : undefined;
      changes.set(key, {
        room,
        topic,
        oldest,
        newest: receipt,
        dropped,
        droppedCall,
        hasCalls: isOutside || lane.hasCalls,
        reviewed,
        restartedMs,
        keptAtMs,
      });
    }
    for (const write of removed) {
      const [key, lane] = [laneKeyOf(write), laneOf(laneKeyOf(write))];
      const goes = lane?.newest[0] === write.receipt[0] && this.#mayForget(lane);
      const droppedCall = write.isOutside ? write.receipt : lane?.droppedCall;
      const rest = lane && { ...lane, dropped: write.receipt, droppedCall };
      if (goes) lastReceipts = this.#withForgotten(lastReceipts, rest!);
      changes.set(key, goes ? undefined : rest);
    }
    for (const key of expiryMs === undefined ? [] : this.lanes.keys())
      if ((laneOf(key)?.keptAtMs ?? Infinity) < expiryMs!) changes.set(key, undefined);
    if (expiryMs !== undefined && lastReceipts.length > 0)
      lastReceipts = lastReceipts.filter((it) => it.keptAtMs >= expiryMs);
    return [changes, lastReceipts];
  }

  #change(
    transaction: StorageTransaction,
    changes: LaneChanges,
    lastReceipts = this.lastReceipts,
  ): () => void {
    if (lastReceipts !== this.lastReceipts) transaction.put(LAST_RECEIPTS, 0, lastReceipts);
    for (const [key, lane] of changes)
      if (lane === undefined) transaction.delete(KEPT_LANES, key);
      else transaction.put(KEPT_LANES, key, lane);
    return () => {
      this.lastReceipts = lastReceipts;
      for (const [key, lane] of changes)
        if (lane === undefined) this.lanes.delete(key);
        else this.lanes.set(key, lane);
    };
  }
}
