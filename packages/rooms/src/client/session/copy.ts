/** Keeps the local copy of one topic in one room up to date, and tells the views of all fronts about it. */
import { messageOf } from '@odradek/client/client-errors';
import type { Position } from '../../records/room-record.ts';
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import type { Failure } from '../errors.ts';
import type { CopyUpdate, Want } from '../link.ts';
import { bytesOf } from '../record-bytes.ts';
import { copyKeyOf } from '../storage/format.ts';
import type { CopiedRecord, CopyName } from '../storage/format.ts';
import { Part, failureOf, recordsOf } from './part.ts';
import type { Context, Interest, RoomState } from './part.ts';
import type { Answer, OpenRequest } from './server-link.ts';
import type { Edit } from './cache.ts';

export type CopyKind = 'events' | 'rows';

export abstract class Copy<K extends CopyKind = CopyKind> extends Part<K> {
  /** When the copy has caught up on this connection, by the monotonic clock. */
  liveAtMs: number | undefined;
  protected readonly name: CopyName;
  protected position: Position | undefined;
  protected hasOlder = false;
  /** As `Rows.deletedAt`. */
  protected deletedAt = -1;
  protected failure: Failure | undefined;
  /** The views that need all their records again. */
  protected readonly stale = new WeakSet<Interest<K>>();
  readonly #key: string;
  #phase: 'loading' | 'loaded' | 'closed' = 'loading';
  #bytes = 0;
  #ownSequence = 0;
  #following: OpenRequest | undefined;
  /** Records that take effect together with later ones. */
  protected partial: CopiedRecord[][] = [];
  /** While the server sends a copy anew, views keep what they show. */
  #isReplacing = false;
  /** What the copy had before the server reported a change of its log. */
  #doubted: readonly CopiedRecord[] | undefined;

  constructor(context: Context, room: RoomState, name: CopyName) {
    super(context, room);
    this.name = { kind: name.kind, room: name.room, topic: name.topic };
    this.#key = copyKeyOf(name);
    void this.#load();
  }

  /** All records, with their keys in the storage. */
  protected abstract all(): Edit[];
  /** Adds records that follow the copy's, in their order. Reports what has gone with `count`. */
  protected abstract add(records: readonly CopiedRecord[]): Edit[];
  protected abstract clear(): void;
  /** The `last` of the `follow`. */
  protected abstract last(): number | undefined;
  /** Returns false if the copy is wrong, and has begun again. */
  protected abstract caughtUp(live: MessageOf<FromServer, 'live'>): boolean;
  protected abstract viewOf(interest: Interest<K>): Pick<CopyUpdate, 'count'> & {
    readonly isFilled: boolean;
    readonly first: () => { records: CopiedRecord[]; hasOlder: boolean };
  };

  wanted(interest: Interest<K>): void {
    this.stale.add(interest);
    this.#tellOne(interest, []);
  }

  restart(): void {
    this.stop();
    if (this.#phase !== 'loaded') return;
    this.failure = undefined;
    if (this.room.isOpen) this.follow();
    else this.#isReplacing = false;
    this.tell();
  }

  override forget(): void {
    if (this.#phase === 'loading') this.#phase = 'loaded';
    this.discard();
  }

  close(): void {
    this.stop();
    if (this.#phase === 'loaded' && this.position !== undefined) this.save([]);
    this.#phase = 'closed';
    this.context.cache.release(this.#key);
  }

  protected stop(): void {
    this.retry.clear();
    this.#following?.cancel();
    this.#following = this.liveAtMs = undefined;
    this.partial = [];
  }

  protected count(record: CopiedRecord, sign: 1 | -1): void {
    this.#bytes += sign * bytesOf(record);
  }

  protected discard(): void {
    this.clear();
    [this.position, this.hasOlder, this.#bytes] = [undefined, false, 0];
    this.context.cache.drop(this.#key);
    for (const interest of this.interests) this.stale.add(interest);
  }

  protected save(edits: readonly Edit[]): void {
    const { position, hasOlder, context } = this;
    const head = { ...this.name, position, hasOlder, usedAtMs: context.clock.wallTimeMs() };
    const counts = { bytes: this.#bytes, ownSequence: this.#ownSequence };
    context.cache.save({ ...head, ...counts }, edits, () => this.all());
  }

  protected tell(records: readonly CopiedRecord[] = []): void {
    for (const interest of this.interests) this.#tellOne(interest, records);
  }

  async #load(): Promise<void> {
    const { cache, report } = this.context;
    let head = cache.use(this.#key);
    const records = await cache.records(this.#key).catch((error: unknown) => {
      const reason = `the copy of ${this.name.topic} cannot be read: ${messageOf(error)}`;
      if (this.#phase !== 'loading') return [];
      report({ errorName: 'StorageFailed', reason }, this.name.room);
      cache.drop(this.#key);
      head = undefined;
      return [];
    });
    if (this.#phase !== 'loading') return;
    this.#phase = 'loaded';
    this.add(records.sort((one, other) => one.offset - other.offset));
    this.position = head?.position;
    this.hasOlder = head?.hasOlder ?? false;
    this.#ownSequence = head?.ownSequence ?? 0;
    if (this.position !== undefined) this.save([]);
    this.restart();
  }

  protected follow(differs = false): void {
    const { server } = this.context;
    const { kind, room, topic } = this.name;
    if (kind === 'events' && server.welcome!.rows.includes(topic)) {
      this.failure = { errorName: 'InvalidRequest', reason: `${topic} has rows: use \`rows\`` };
      return;
    }
    for (const { want } of this.interests) this.#adopt(want);
    if (this.position === undefined) this.#beginAnew();
    this.#following = server.request(
      {
        type: 'follow',
        room,
        topic,
        after: this.position,
        last: this.last(),
        changes: true,
        differs: kind === 'rows' ? differs : undefined,
      },
      (answer, body) => this.receive(answer, body),
    );
  }

  /** Only just before a `follow`, whose answer tells whether these records still hold. */
  #adopt(want: Want<K>): void {
    const { server, outbox } = this.context;
    const { seed } = want;
    want.seed = undefined;
    if (seed?.user !== server.welcome!.user.id) return;
    const { offset, timestampMs } = this.position ?? { offset: -1, timestampMs: -1 };
    const last = seed.records.at(-1)!;
    if (last.offset <= offset || last.timestampMs < timestampMs) return;
    const records = seed.records.map(({ origin, ...record }) =>
      origin?.[0] === outbox.writer ? { ...record, sequence: origin[1] } : record,
    );
    const overlaps = records.some((it) => it.offset === offset && it.timestampMs === timestampMs);
    if (overlaps && !seed.hasChanges && want.kind === 'events') return this.#append(records);
    this.#beginAnew();
    this.#append(records);
    this.hasOlder = seed.hasOlder;
    this.save([]);
  }

  #beginAnew(): void {
    this.discard();
    this.#isReplacing = true;
    this.liveAtMs = undefined;
  }

  protected receive(answer: Answer, body: Uint8Array): void {
    if (answer.type === 'records') {
      this.partial.push(recordsOf(answer, body));
      return answer.isPartial ? undefined : this.#complete(answer);
    }
    if (answer.type === 'reset') return this.#reset(answer);
    if (answer.type === 'failed') {
      this.stop();
      this.retries(answer, () => this.follow());
      this.failure = failureOf(answer);
    } else if (answer.type === 'live') {
      this.#complete(answer);
      this.failure = undefined;
      this.liveAtMs = this.context.clock.monotonicMs();
      this.deletedAt = Math.max(this.deletedAt, answer.deletedAt ?? -1);
      if (!this.caughtUp(answer)) return;
      this.failures = 0;
      this.#reportLosses();
      this.context.onLive();
    } else return;
    this.#isReplacing = false;
    this.tell();
  }

  #complete({ ownSequence = 0 }: { readonly ownSequence?: number }): void {
    const isNew = ownSequence > this.#ownSequence;
    if (isNew) this.#ownSequence = ownSequence;
    const parts = this.partial.splice(0);
    this.#append(parts.length === 1 ? parts[0]! : parts.flat());
    if (!isNew) return;
    if (this.position !== undefined) this.save([]);
    this.tell();
  }

  #append(arrived: readonly CopiedRecord[]): void {
    const records = arrived.filter(({ offset }) => offset > (this.position?.offset ?? -1));
    const last = records.at(-1);
    if (last === undefined) return;
    // Until `live` tells, the first of the `last` records may have others in front of it.
    if (this.position === undefined && this.liveAtMs === undefined)
      this.hasOlder = this.name.kind === 'events';
    this.position = { offset: last.offset, timestampMs: last.timestampMs };
    for (const { sequence = 0 } of records)
      this.#ownSequence = Math.max(this.#ownSequence, sequence);
    this.save(this.add(records));
    this.tell(records);
  }

  #reset({ cause, compares }: MessageOf<FromServer, 'reset'>): void {
    const { room, topic } = this.name;
    this.partial = [];
    if (cause === 'changed') this.#doubted ??= this.all().map(([, record]) => record!);
    if (cause !== 'behind')
      this.context.outbox.strip((write) => write.room === room && write.topic === topic);
    this.deletedAt = cause === 'deleted' ? (this.position?.offset ?? -1) + 1 : -1;
    if (!compares) this.#beginAnew();
    if (cause !== 'deleted') return;
    this.context.onGone(room);
    this.#isReplacing = false;
    this.tell();
  }

  /**
   * For own records that the outbox does not keep, because they are old or their server was. They count as lost if they
   * have not come back, and no later record of the old copy has.
   */
  #reportLosses(): void {
    const doubted = this.#doubted;
    if (doubted === undefined) return;
    this.#doubted = undefined;
    const { room, topic } = this.name;
    const now = this.all().map(([, record]) => record!);
    const timestamps = new Map(now.map(({ offset, timestampMs }) => [offset, timestampMs]));
    const intactOffset = doubted
      .filter(({ offset, timestampMs }) => timestamps.get(offset) === timestampMs)
      .reduce((highest, { offset }) => Math.max(highest, offset), -1);
    const lost = new Set(doubted.filter((it) => it.offset > intactOffset).map((it) => it.sequence));
    for (const { outcome, sequence, ...write } of this.context.outbox.receipts.values())
      if (write.room === room && write.topic === topic && write.body === undefined)
        if (outcome?.state === 'sent' && outcome.offset > intactOffset) lost.add(sequence);
    for (const { sequence } of [...now, { sequence: undefined }]) lost.delete(sequence);
    for (const sequence of lost)
      if (this.context.outbox.watches(room, topic, sequence!)) lost.delete(sequence);
    if (lost.size === 0) return;
    const reason = `the server may no longer have ${lost.size} of the records that it had accepted from here for ${topic}: it was restored from a backup, or their retention has ended`;
    this.context.report({ errorName: 'RecordsLost', reason }, room);
  }

  #tellOne(interest: Interest<K>, records: readonly CopiedRecord[]): void {
    if (this.#phase !== 'loaded') return;
    const { server, outbox } = this.context;
    const failure = this.room.denial ?? this.failure;
    const isLive = this.liveAtMs !== undefined;
    const isUnreachable = failure !== undefined || server.status.connection === 'offline';
    const lastOffset = this.position?.offset ?? -1;
    const { count, isFilled, first } = this.viewOf(interest);
    const isStale = this.stale.has(interest);
    const isBehindView = !isLive && lastOffset < interest.want.seenOffset;
    const isGivenUp = interest.want.seed ? this.room.denial !== undefined : isUnreachable;
    const mayBeDeleted = lastOffset < 0 && (isGivenUp || this.#following !== undefined);
    const isWithheld = this.#isReplacing || (isStale && isBehindView && !mayBeDeleted);
    const isReady = isUnreachable || (isLive && isFilled);
    const fill = isFilled && !isWithheld ? 'filled' : isUnreachable ? 'unreachable' : 'loading';
    const state = { isReady, failure, count, fill } as const;
    if (isWithheld) return records.length > 0 ? undefined : interest.tell(state);
    this.stale.delete(interest);
    interest.want.seed = undefined;
    const content = isStale ? first() : { records, hasOlder: false };
    const { deletedAt } = this;
    const marks = { lastOffset, writer: outbox.writer, ownSequence: this.#ownSequence, deletedAt };
    interest.tell({ ...state, change: { isFirst: isStale, ...content, ...marks } });
  }
}
