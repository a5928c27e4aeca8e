/**
 * A page of 0.3.0 or earlier does not say what its user had seen when a write was made (admission/seen-basis.ts). But when it
 * connects, it names the positions of its copies, and sends its *backlog*: the writes that were pending. If a restore has undone
 * such a position, the user may have made these writes on rows that the log, or the database of its mutations, has lost.
 *
 * The page does not say where its backlog ends either. So all writes of the connection's first seconds count, and further ones for
 * as long as they are so many that the page may be holding back more. So do repeated writes, as which a page also marks those
 * that it has held back for seconds.
 *
 * The undone position is the only evidence that outlasts a further restore. So the *repair* of such a copy waits for the end of the backlog.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { utf8Encode } from '@odradek/protocol/utf8';
import { problemOfRoom } from '../../records/keys.ts';
import type { Position } from '../../records/room-record.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { FromPage, MessageOf } from '../../wire/messages.ts';
import type { Estimate } from '../admission/replaced-rows.ts';
import type { SentWrite } from '../admission/validate-form.ts';
import { mayShowLostRows } from '../log/database-losses.ts';
import { hasDatabase, restartedMs } from '../log/lost-calls.ts';
import { restoredMsOf } from '../log/restore-time.ts';
import { isPositionUndone } from '../log/undone-states.ts';
import { AwaitsLostWrite, type Outcome, type Write } from '../log/writes/write.ts';
import { hasAnyView, hasViews, topicIn } from '../readers/queries/query-names.ts';
import type { Services } from '../services.ts';
import type { Page } from './page.ts';
import { UndoneLanes, type Lane } from './undone-lanes.ts';
import { WriteAges } from './write-ages.ts';

/** A page with further writes sends the next one within this time. */
const QUIET_MS = 5000;
/** A page asks about its first unused copy after a second, and about each further one within another. */
const NEXT_CHECK_MS = 2500;
const CHECKS_MS_MAX = 60_000;
/** Longer than a write waits for a lost one. */
const REPAIR_WAIT_MS_MAX = 75_000;
const PING_PAUSE_MS = 1000;
/** A page holds back a room's writes when an eighth of its limits is unanswered. These may fall into two periods of counting. */
const BUSY_SHARE = 1 / 16;
const POSITIONS_MAX = 2000;
const REFUSALS_MAX = 1000;

type Member = SentWrite & Pick<Write, 'isUndone'> & { readonly bytes: number };

interface NamedPosition extends Lane {
  readonly position: Position;
  readonly proofCount: number;
  /** Resolves with whether it is undone. */
  judging?: Promise<boolean> | undefined;
}

interface Repairs {
  readonly sinceMs: number;
  readonly waiting: (() => void)[];
}

const nameOf = ({ room, topic }: Lane): string => `${topic}|${room}`;

const contentOf = (write: SentWrite): string => {
  const head = utf8Encode(JSON.stringify([nameOf(write), write.key, write.removed]));
  const hash = sha256.create().update(head);
  return bytesToHex((write.value ? hash.update(write.value) : hash).digest());
};

export class Backlog {
  readonly #page: Page;
  readonly #services: Services;
  readonly #writer: string;
  readonly #startMs: number;
  #lastCheckMs: number;
  /** A write that arrives later is not part of the backlog. */
  #endMs: number;
  /** The answers since a time, which is renewed after `QUIET_MS`. */
  #answered: { readonly sinceMs: number; writes: number; bytes: number } | undefined;
  /** With the times of their arrival. */
  #unanswered: Map<Member, number> | undefined;
  #unansweredBytes = 0;
  /** The positions that have yet to be compared with the log. */
  #unjudged: Map<string, NamedPosition> | undefined;
  #undoneLanes: UndoneLanes | undefined;
  #ages: WriteAges | undefined;
  /** Undefined unless some wait. Meanwhile the page shows what is lost, so each of its writes is part of the backlog. */
  #repairs: Repairs | undefined;
  /** While rows say that lanes are undone, the server waits for the end of the backlog, and then for the answer to a ping. */
  #awaited: 'nothing' | 'end' | 'pong' | 'closed' = 'nothing';
  /** The contents of refused writes. If one comes again, the app has called `resend()`. */
  #refused: Set<string> | undefined;

  /** `writer` is a result of `writerKeyOf`. */
  constructor(page: Page, writer: string) {
    const { services } = page;
    this.#page = page;
    this.#services = services;
    this.#writer = writer;
    this.#startMs = services.clock.monotonicMs();
    this.#lastCheckMs = this.#startMs;
    this.#endMs = this.#startMs + QUIET_MS;
    this.#undoneLanes = UndoneLanes.inherited(services, writer);
    this.#awaitEnd();
  }

  /** Whether a suspension of the page would leave its lanes undone for the next connection. */
  get isBusy(): boolean {
    return this.#undoneLanes?.areStored ?? false;
  }

  /** All that the page has sent before this has arrived. Mere silence does not show that, because a connection can be dead. */
  onPong(): void {
    if (this.#awaited !== 'pong' || !this.#isDone) return;
    if (this.#repairs !== undefined) return this.#beginRepairs();
    // After a failure, the next ping leads here again.
    this.#undoneLanes!.deleteRows().catch(() => {});
  }

  /** The page asks about an unused copy. If that differs, it follows it next. */
  onCheck(): void {
    const nowMs = this.#services.clock.monotonicMs();
    if (this.#isOver || nowMs - this.#startMs > CHECKS_MS_MAX) return;
    this.#lastCheckMs = nowMs;
    this.#endMs = Math.max(this.#endMs, nowMs + QUIET_MS);
  }

  /** For a copy that the page is about to repair or drop. It must not get its answer before the result resolves. */
  notePosition(message: MessageOf<FromPage, 'follow' | 'check'>): Promise<void> | undefined {
    const { app, logs } = this.#services;
    const { room, after: position } = message;
    if (this.#isOver || position === undefined || problemOfRoom(room) !== undefined)
      return undefined;
    const topic = topicIn(message.topic);
    if (!app.topics.has(topic)) return undefined;
    const isOfEarlierRelease = !message.lists && !('awayMs' in message);
    if (!hasViews(app, room, topic) && !(isOfEarlierRelease && hasDatabase(app, topic)))
      return undefined;
    const key = `${nameOf({ room, topic })}|${position.offset}@${position.timestampMs}`;
    this.#unjudged ??= new Map();
    if (!this.#unjudged.has(key) && this.#unjudged.size < POSITIONS_MAX) {
      const { proofCount } = logs.of(topic, room).partition;
      this.#unjudged.set(key, { room, topic, position, proofCount });
    }
    // A later release connects for earlier tabs only rarely, so its positions are judged when one of these writes.
    if (!isOfEarlierRelease) return undefined;
    this.#usedAges().notePosition({ room, topic }, position.offset);
    return this.#judge(key)?.then((isUndone) => (isUndone ? this.#whenRepairable() : undefined));
  }

  /** Whether a write that arrives now may have been pending when the page connected. It holds for pages of any release. */
  mayInclude(write: Pick<Member, 'isRepeated'>): boolean {
    return write.isRepeated || !this.#isOver;
  }

  /** Takes each write as it arrives. */
  add(write: Member): void {
    // Later releases name their defaults.
    if (write.defaults !== undefined) return;
    const ages = this.#usedAges();
    ages.noteWrite(write);
    if (!this.mayInclude(write)) return ages.noteLive(write, this.#services.clock.wallTimeMs());
    if (this.#refused?.delete(contentOf(write))) return;
    (this.#unanswered ??= new Map()).set(write, this.#services.clock.monotonicMs());
    this.#unansweredBytes += write.bytes;
  }

  has(write: Member): boolean {
    return this.#unanswered?.has(write) ?? false;
  }

  /** Undefined unless the write is part of the backlog. */
  estimateOf(write: Member, store: RoomStore): Estimate | undefined {
    return this.has(write) ? this.#usedAges().estimateOf(write, store) : undefined;
  }

  onAnswer(write: Member, outcome: Outcome): void {
    if (!this.#unanswered?.delete(write)) return;
    this.#unansweredBytes -= write.bytes;
    if ('reason' in outcome && (write.isUndone || outcome.errorName === 'Superseded')) {
      const refused = (this.#refused ??= new Set()).add(contentOf(write));
      if (refused.size > REFUSALS_MAX) refused.delete(refused.values().next().value!);
    }
    const { clock, pageLimits } = this.#services;
    const nowMs = clock.monotonicMs();
    if (this.#answered === undefined || nowMs - this.#answered.sinceMs > QUIET_MS)
      this.#answered = { sinceMs: nowMs, writes: 0, bytes: 0 };
    const answered = this.#answered;
    answered.writes++;
    answered.bytes += write.bytes;
    const share = Math.max(
      (answered.writes + this.#unanswered.size) / pageLimits.unansweredWrites,
      (answered.bytes + this.#unansweredBytes) / pageLimits.unansweredBytes,
    );
    if (share >= BUSY_SHARE) this.#endMs = nowMs + QUIET_MS;
  }

  /** Whether the page had seen what the write's lane has lost. Fails with `AwaitsLostWrite` while it may have yet to name that. */
  async hasSeenLostRecords(write: Member): Promise<boolean> {
    const { logs } = this.#services;
    const name = nameOf(write);
    for (const [key, named] of this.#unjudged ?? [])
      if (nameOf(named) === name) await this.#judge(key);
    const isUndone = await this.#usedLanes().has(write);
    this.#awaitEnd();
    if (isUndone) return true;
    if (!this.#mayNameCopies) return false;
    // Not every restore is noted, and any unused copy may be the newest. So a write from before this connection waits in any case.
    const { partition } = logs.of(write.topic, write.room);
    if (!this.#wasPending(write) && (await restoredMsOf(partition)) === 0) return false;
    throw new AwaitsLostWrite({ isBrief: true });
  }

  /** The same for a call in a database. One that has run without a break has lost nothing, whatever the log has. */
  async hasSeenLostChanges(call: Member): Promise<boolean> {
    const hasRestarted = (await restartedMs(this.#services, call.topic)) !== undefined;
    if (hasRestarted) return this.hasSeenLostRecords(call);
    // Under a view, the positions of its copies also tell how old the call is (write-ages.ts).
    if (hasAnyView(this.#services.app) && this.#mayNameCopies && this.#wasPending(call))
      throw new AwaitsLostWrite({ isBrief: true });
    return false;
  }

  close(): void {
    this.#awaited = 'closed';
    this.#unanswered = undefined;
    this.#unjudged = undefined;
    this.#refused = undefined;
    this.#beginRepairs();
  }

  get #mayNameCopies(): boolean {
    return this.#services.clock.monotonicMs() - this.#lastCheckMs < NEXT_CHECK_MS;
  }

  #wasPending(write: Member): boolean {
    const arrivedMs = this.#unanswered?.get(write) ?? this.#startMs;
    return write.isRepeated || arrivedMs - this.#startMs < NEXT_CHECK_MS;
  }

  get #isOver(): boolean {
    return this.#repairs === undefined && this.#isQuiet;
  }

  get #isQuiet(): boolean {
    return this.#services.clock.monotonicMs() > this.#endMs;
  }

  get #isDone(): boolean {
    return this.#isQuiet && !this.#unanswered?.size;
  }

  #whenRepairable(): Promise<void> | undefined {
    if (!this.isBusy || this.#awaited === 'closed') return undefined;
    const repairs = (this.#repairs ??= {
      sinceMs: this.#services.clock.monotonicMs(),
      waiting: [],
    });
    return new Promise((resolve) => repairs.waiting.push(resolve));
  }

  #beginRepairs(): void {
    const waiting = this.#repairs?.waiting ?? [];
    this.#repairs = undefined;
    // Until the repair has arrived, the user can write on lost rows.
    this.#endMs = this.#services.clock.monotonicMs() + QUIET_MS;
    for (const resolve of waiting) resolve();
  }

  /** After a failure, the position stays for the next write. */
  #judge(key: string): Promise<boolean> | undefined {
    const named = this.#unjudged?.get(key);
    if (named === undefined) return undefined;
    named.judging ??= this.#compare(key, named).finally(() => (named.judging = undefined));
    return named.judging;
  }

  async #compare(key: string, named: NamedPosition): Promise<boolean> {
    const { app, logs } = this.#services;
    const { topic, room, position, proofCount } = named;
    const isUndone =
      (await isPositionUndone(logs.of(topic, room).partition, position, proofCount)) ||
      (hasDatabase(app, topic) && (await mayShowLostRows(logs, named, position)));
    if (isUndone) await this.#usedLanes().add(named);
    this.#awaitEnd();
    this.#unjudged?.delete(key);
    return isUndone;
  }

  #usedAges(): WriteAges {
    const { clock } = this.#services;
    return (this.#ages ??= new WriteAges(
      this.#writer,
      clock.wallTimeMs() - (clock.monotonicMs() - this.#startMs),
    ));
  }

  #usedLanes(): UndoneLanes {
    return (this.#undoneLanes ??= new UndoneLanes(this.#services, this.#writer));
  }

  #awaitEnd(): void {
    // It rejects only when the connection closes.
    if (this.isBusy && this.#awaited === 'nothing') this.#pingWhenDone().catch(() => {});
  }

  async #pingWhenDone(): Promise<void> {
    const { changes, output } = this.#page;
    const { clock } = this.#services;
    const isClosed = (): boolean => this.#awaited === 'closed';
    this.#awaited = 'end';
    while (this.isBusy) {
      // A connection that ends before the pong leaves its lanes undone for the next one, so the ping must not be late.
      const untilQuietMs = this.#isQuiet ? Infinity : this.#endMs - clock.monotonicMs() + 1;
      await changes.pause(Math.min(PING_PAUSE_MS, untilQuietMs));
      if (isClosed()) return;
      const waitedMs = clock.monotonicMs() - (this.#repairs?.sinceMs ?? Infinity);
      if (waitedMs > REPAIR_WAIT_MS_MAX) this.#beginRepairs();
      if (!this.isBusy || !this.#isDone || output.isBlocked) continue;
      this.#awaited = 'pong';
      output.send({ type: 'ping' });
    }
    this.#awaited = 'nothing';
  }
}
