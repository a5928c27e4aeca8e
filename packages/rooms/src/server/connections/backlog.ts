/**
 * A page of 0.3.0 or earlier does not say what its user had seen when a write was made (admission/seen-basis.ts). But when it
 * connects, it names the positions of its copies, and sends its *backlog*: the writes that were pending. If a restore has undone
 * such a position, the user may have made these writes on rows that the log has lost.
 *
 * The page does not say where its backlog ends either. So all writes of the connection's first seconds count, and further ones for
 * as long as they are so many that the page may be holding back more. So do repeated writes, as which a page also marks those
 * that it has held back for seconds.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { utf8Encode } from '@odradek/protocol/utf8';
import { problemOfRoom } from '../../records/keys.ts';
import type { Position } from '../../records/room-record.ts';
import type { FromPage, MessageOf } from '../../wire/messages.ts';
import type { SentWrite } from '../admission/validate-form.ts';
import { restoredMsOf } from '../log/restore-time.ts';
import { isPositionUndone } from '../log/undone-states.ts';
import { AwaitsLostWrite, type Write } from '../log/writes/write.ts';
import { hasViews, topicIn } from '../readers/queries/query-names.ts';
import type { Services } from '../services.ts';

/** A page with further writes sends the next one within this time. */
const QUIET_MS = 5000;
/** A page asks about its first unused copy after a second, and about each further one within another. */
const NEXT_CHECK_MS = 2500;
const CHECKS_MS_MAX = 60_000;
/** A page holds back a room's writes when an eighth of its limits is unanswered. These may fall into two periods of counting. */
const BUSY_SHARE = 1 / 16;
const POSITIONS_MAX = 2000;
const REFUSALS_MAX = 1000;
const WRITERS_MAX = 10_000;

type Lane = Pick<SentWrite, 'room' | 'topic'>;
type Member = SentWrite & Pick<Write, 'isUndone'> & { readonly bytes: number };

interface NamedPosition extends Lane {
  readonly position: Position;
  readonly proofCount: number;
}

/** The backlogs that have met a restore, by writer. If a connection ends early, the next one names repaired copies. */
const undoneByServer = /*@__PURE__*/ new WeakMap<Services, Map<string, Backlog>>();

const nameOf = ({ room, topic }: Lane): string => `${topic}|${room}`;

const contentOf = (write: SentWrite): string => {
  const head = utf8Encode(JSON.stringify([nameOf(write), write.key, write.removed]));
  const hash = sha256.create().update(head);
  return bytesToHex((write.value ? hash.update(write.value) : hash).digest());
};

export class Backlog {
  readonly #services: Services;
  readonly #writer: string;
  readonly #startMs: number;
  #lastCheckMs: number;
  /** A write that arrives later is not part of the backlog. */
  #endMs: number;
  /** The answers since a time, which is renewed after `QUIET_MS`. */
  #answered: { readonly sinceMs: number; writes: number; bytes: number } | undefined;
  #unanswered: Set<Member> | undefined;
  #unansweredBytes = 0;
  /** The positions that have yet to be compared with the log. */
  #unjudged: Map<string, NamedPosition> | undefined;
  #undoneLanes: Set<string> | undefined;
  /** The contents of refused writes. If one comes again, the app has called `resend()`. */
  #refused: Set<string> | undefined;

  /** `writer` is a result of `writerKeyOf`. */
  constructor(services: Services, writer: string) {
    this.#services = services;
    this.#writer = writer;
    this.#startMs = services.clock.monotonicMs();
    this.#lastCheckMs = this.#startMs;
    this.#endMs = this.#startMs + QUIET_MS;
    const undone = undoneByServer.get(services);
    const earlier = undone?.get(writer);
    undone?.delete(writer);
    if (earlier === undefined || earlier.#isOver) return;
    for (const lane of earlier.#undoneLanes!) this.#noteUndone(lane);
  }

  /** Whether a suspension of the page would forget a restore. */
  get isBusy(): boolean {
    return this.#undoneLanes !== undefined && !this.#isOver;
  }

  /** The page asks about an unused copy. If that differs, it follows it next. */
  onCheck(): void {
    const nowMs = this.#services.clock.monotonicMs();
    if (this.#isOver || nowMs - this.#startMs > CHECKS_MS_MAX) return;
    this.#lastCheckMs = nowMs;
    this.#endMs = Math.max(this.#endMs, nowMs + QUIET_MS);
  }

  /** For a copy that the page is about to repair or drop. */
  notePosition(message: MessageOf<FromPage, 'follow' | 'check'>): void {
    const { app, logs } = this.#services;
    const { room, after: position } = message;
    if (this.#isOver || position === undefined || problemOfRoom(room) !== undefined) return;
    const topic = topicIn(message.topic);
    if (!app.topics.has(topic) || !hasViews(app, room, topic)) return;
    const key = `${nameOf({ room, topic })}|${position.offset}@${position.timestampMs}`;
    this.#unjudged ??= new Map();
    if (this.#unjudged.has(key) || this.#unjudged.size >= POSITIONS_MAX) return;
    const { proofCount } = logs.of(topic, room).partition;
    this.#unjudged.set(key, { room, topic, position, proofCount });
    // A later release connects for earlier tabs only rarely, so its positions are judged when one of these writes.
    const isOfEarlierRelease = !message.lists && !('awayMs' in message);
    // After a failure, the position stays for the next write.
    if (isOfEarlierRelease) this.#judge(key).catch(() => {});
  }

  /** Takes each write as it arrives. */
  add(write: Member): void {
    // Later releases name their defaults.
    if (write.defaults !== undefined || (!write.isRepeated && this.#isOver)) return;
    if (this.#refused?.delete(contentOf(write))) return;
    (this.#unanswered ??= new Set()).add(write);
    this.#unansweredBytes += write.bytes;
  }

  has(write: Member): boolean {
    return this.#unanswered?.has(write) ?? false;
  }

  onAnswer(write: Member, isRefused: boolean): void {
    if (!this.#unanswered?.delete(write)) return;
    this.#unansweredBytes -= write.bytes;
    if (isRefused && write.isUndone) {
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

  /** Whether the page had seen what the lane has lost. Fails with `AwaitsLostWrite` while it may have yet to name that. */
  async hasSeenLostRecords(lane: Lane): Promise<boolean> {
    const { clock, logs } = this.#services;
    const name = nameOf(lane);
    for (const [key, named] of this.#unjudged ?? [])
      if (nameOf(named) === name) await this.#judge(key);
    if (this.#undoneLanes?.has(name)) return true;
    if (clock.monotonicMs() - this.#lastCheckMs >= NEXT_CHECK_MS) return false;
    if ((await restoredMsOf(logs.of(lane.topic, lane.room).partition)) === 0) return false;
    throw new AwaitsLostWrite({ isBrief: true });
  }

  close(): void {
    if (!this.#isOver || this.#unanswered?.size) this.#endMs = Infinity;
    this.#unanswered = undefined;
    this.#unjudged = undefined;
    this.#refused = undefined;
  }

  get #isOver(): boolean {
    return this.#services.clock.monotonicMs() > this.#endMs;
  }

  async #judge(key: string): Promise<void> {
    const named = this.#unjudged?.get(key);
    if (named === undefined) return;
    const { partition } = this.#services.logs.of(named.topic, named.room);
    if (await isPositionUndone(partition, named.position, named.proofCount))
      this.#noteUndone(nameOf(named));
    this.#unjudged?.delete(key);
  }

  #noteUndone(lane: string): void {
    const lanes = (this.#undoneLanes ??= new Set());
    if (lanes.size < POSITIONS_MAX) lanes.add(lane);
    const undone = undoneByServer.get(this.#services) ?? new Map<string, Backlog>();
    undoneByServer.set(this.#services, undone.set(this.#writer, this));
    if (undone.size > WRITERS_MAX) undone.delete(undone.keys().next().value!);
  }
}
