/** The unanswered writes of one page. They pass its rate limit and the order of their room, and then wait in their lanes. */
import type { TimerHandle } from '@odradek/ports';
import type { Limits } from '../../app/limits.ts';
import { callOf } from '../../mutations/call.ts';
import type { WaitingWrite } from '../../operator/user-report.ts';
import { InvalidFrame } from '../../wire/frames.ts';
import type { DelayName, FromPage, MessageOf, PageLimits } from '../../wire/messages.ts';
import { decodeContent } from '../../wire/records.ts';
import { assert } from '../invariants.ts';
import { SmallMap } from '../small-map.ts';
import { COSTS } from '../users/accounts.ts';
import { BYTES_PER_RECORD } from '../users/allowance.ts';
import type { Asker } from '../users/asker.ts';
import type { MaybePromise } from '../waiting.ts';
import type { Outcome, Writer } from '../log/writes/write.ts';
import { CANCELLED, PageAdmission, type WriteOwner } from './page-write.ts';
import type { Membership } from './membership.ts';
import type { Page } from './page.ts';
import { RoomOrder } from './room-order.ts';
import {
  HEADERS_MAX,
  noSuchTopic,
  problemOfWrite,
  refused,
  withTarget,
  type PageWrite,
} from '../admission/validate-form.ts';

/** What a header, or the name of a removed field, needs in memory besides its text. */
export const NAME_BYTES = 160;
const DESCRIBED_WRITES_MAX = 10;
/** A backlog passes the rate in groups, each saved up for at most this long. One by one, each costs its page several transactions. */
export const GROUP_MS_MAX = 500;

export const REASONS: Readonly<Record<DelayName, string>> = {
  RateLimited: 'you write more records a second than the app allows: they are written more slowly',
  RuleFailed: 'a rule of the app has failed or is slow: the server tries again',
  ClusterUnavailable: 'the server cannot store records now: it tries again',
  ServerOutdated: 'this server has an older version of the app: the write waits for a newer one',
};

export const pageLimitsOf = (
  { recordBytes, signalBytes }: Limits,
  unansweredBytes = 4 * 1024 * 1024,
): PageLimits => ({
  recordBytes,
  signalBytes,
  unansweredWrites: 512,
  unansweredBytes: Math.max(unansweredBytes, 4 * recordBytes),
});

interface Unanswered {
  readonly write: PageWrite;
  readonly bytes: number;
  /** What it counts for in the user's account. */
  readonly heldBytes: number;
  /** A value of `Counters.stamp`. */
  readonly arrival: number;
  /** False while it waits for the rate, or for a server that has its topic. */
  isAdmitted: boolean;
  isCancelled: boolean;
  /** Undefined until it is admitted and has its turn in its room. */
  admission: PageAdmission | undefined;
  toldDelay: DelayName | undefined;
}

export class PageWrites implements WriteOwner {
  readonly page: Page;
  readonly writer: Writer;
  writtenCount = 0;
  readonly #memberships: SmallMap<string, Membership>;
  readonly #unanswered = new SmallMap<number, Unanswered>();
  /** Undefined while no write waits for the rate. */
  #overRate: Unanswered[] | undefined;
  /** Undefined as long as all unanswered writes have had `#topic`. */
  #order: RoomOrder<Unanswered> | undefined;
  #topic = '';
  #bytes = 0;
  #timer: TimerHandle | undefined;

  constructor(page: Page, writer: Writer, memberships: SmallMap<string, Membership>) {
    this.page = page;
    this.writer = writer;
    this.#memberships = memberships;
  }

  get isEmpty(): boolean {
    return this.#unanswered.size === 0;
  }

  get waitingCount(): number {
    return this.#unanswered.size;
  }

  get longestWaitMs(): number {
    const [oldest] = this.#unanswered.values();
    return oldest === undefined ? 0 : this.page.services.counters.ageMs(oldest.arrival);
  }

  isUnanswered(sequence: number): boolean {
    return this.#unanswered.get(sequence) !== undefined;
  }

  uses(isMeant: (room: string) => boolean): boolean {
    return this.#unanswered.values().some(({ write }) => isMeant(write.room));
  }

  /** The oldest writes that wait. */
  describe(): WaitingWrite[] {
    const oldest = this.#unanswered.values().slice(0, DESCRIBED_WRITES_MAX);
    return oldest.map(({ write: { room, topic }, arrival, isAdmitted, toldDelay }) => {
      const delay = toldDelay ?? (isAdmitted ? undefined : 'RateLimited');
      return {
        room,
        topic,
        waitedMs: this.page.services.counters.ageMs(arrival),
        reason: delay
          ? REASONS[delay]
          : 'it is being judged or stored, or is behind an earlier write',
      };
    });
  }

  /** Throws `InvalidFrame` or `MalformedFrame`. */
  add(message: MessageOf<FromPage, 'write'>, body: Uint8Array): void {
    const { app, rechecks, pageLimits: limits } = this.page.services;
    const unanswered = this.#unanswered;
    if (unanswered.get(message.sequence) !== undefined)
      throw new InvalidFrame('two writes have the same sequence');
    if (
      unanswered.size >= limits.unansweredWrites ||
      this.#bytes + body.length > limits.unansweredBytes
    )
      throw new InvalidFrame('too many writes are unanswered');
    if (body.length === 0) throw new InvalidFrame('a write has no record');
    const { key, value, headers } = decodeContent(body, 16 * HEADERS_MAX);
    const { sequence, room, topic, isRepeated = false, removed, acceptedMs } = message;
    const write = withTarget({
      type: message.type,
      sequence,
      room,
      topic,
      isRepeated,
      key,
      value,
      headers,
      removed,
      acceptedMs:
        acceptedMs && Math.min(acceptedMs, Math.ceil(this.page.services.clock.wallTimeMs())),
      origin: message.origin,
      call: headers.length === 0 ? undefined : callOf({ value, headers }),
    });
    let heldBytes = COSTS.write + body.length;
    for (const header of headers) heldBytes += NAME_BYTES + 2 * header.key.length;
    if (typeof write.origin === 'string') heldBytes += 4 * write.origin.length;
    for (const name of removed ?? []) heldBytes += NAME_BYTES + 2 * name.length;
    const entry: Unanswered = {
      write,
      bytes: body.length,
      heldBytes,
      arrival: this.page.services.counters.stamp,
      isAdmitted: false,
      isCancelled: message.isCancelled === true,
      admission: undefined,
      toldDelay: undefined,
    };
    this.page.account.writeBytes += heldBytes;
    if (unanswered.size === 0) {
      this.#order = undefined;
      this.#topic = topic;
    } else if (topic !== this.#topic) this.#order ??= new RoomOrder(unanswered.values());
    this.#order?.add(entry);
    unanswered.set(sequence, entry);
    this.#bytes += entry.bytes;
    if (!app.topics.has(topic)) return void this.#holdOrRefuse(entry);
    const problem = problemOfWrite(app, write);
    if (problem !== undefined) {
      this.page.allowance.take('requestsPerSecond', Math.ceil(entry.bytes / BYTES_PER_RECORD));
      return this.answer(sequence, problem);
    }
    rechecks.expectRecord();
    if (this.#overRate !== undefined) this.#overRate.push(entry);
    else this.#admit([entry]);
  }

  withdraw(sequence: number): void {
    const entry = this.#unanswered.get(sequence);
    if (entry === undefined || entry.isCancelled) return;
    entry.isCancelled = true;
    if (entry.admission !== undefined) return entry.admission.withdraw();
    // Only its lane can find out what has become of an earlier attempt.
    if (entry.write.isRepeated) return;
    const at = this.#overRate?.indexOf(entry) ?? -1;
    if (at >= 0) this.#overRate!.splice(at, 1);
    this.page.allowance.take('requestsPerSecond', Math.floor(entry.bytes / BYTES_PER_RECORD));
    this.answer(sequence, CANCELLED);
  }

  /** The rules are asked again for the writes that are not appended yet. */
  decideAgain(room: string | undefined): void {
    const lanes = new Set<string>();
    for (const { write, admission } of this.#unanswered.values()) {
      if (room !== undefined && room !== write.room) continue;
      const lane = `${write.topic}|${write.room}`;
      admission?.asker.forget();
      if (!lanes.has(lane)) admission?.submitted.decideAgain();
      lanes.add(lane);
    }
  }

  close(): void {
    if (this.#timer !== undefined) this.page.services.clock.clearTimeout(this.#timer);
    for (const entry of this.#unanswered.values()) {
      entry.admission?.submitted.cancel();
      this.page.services.counters.countWrite(entry.write.topic, 'Abandoned');
      this.#release(entry);
    }
  }

  whyUnreadable(room: string, asker: Asker): MaybePromise<string | undefined> {
    const membership = this.#memberships.get(room);
    return membership ? membership.whyUnreadable(asker) : asker.whyUnreadable(this.page, room);
  }

  delayed(sequence: number, errorName: DelayName): void {
    const entry = this.#unanswered.get(sequence);
    if (entry === undefined || entry.toldDelay === errorName) return;
    entry.toldDelay = errorName;
    this.page.services.counters.delays.add(errorName);
    const { room } = entry.write;
    this.page.output.send({
      type: 'delayed',
      room,
      sequence,
      errorName,
      reason: REASONS[errorName],
    });
  }

  answer(sequence: number, outcome: Outcome): void {
    const entry = this.#unanswered.get(sequence);
    assert(entry !== undefined, 'a write is answered once');
    this.#release(entry);
    this.#count(entry, outcome);
    this.page.output.send(
      'offset' in outcome
        ? {
            type: 'written',
            sequence,
            offset: outcome.offset,
            // The last record of a lost call may have the time of a later write.
            acceptedMs: outcome.acceptedMs && (entry.write.acceptedMs ?? outcome.acceptedMs),
            value: outcome.value,
            proof: outcome.proof,
          }
        : { type: 'refused', sequence, ...outcome },
    );
    this.page.changes.notify();
    if (this.#order !== undefined) for (const next of this.#order.remove(entry)) this.#submit(next);
  }

  /** Never rejects. */
  async #holdOrRefuse(entry: Unanswered): Promise<void> {
    const { sequence, topic } = entry.write;
    this.page.allowance.take('requestsPerSecond', Math.ceil(entry.bytes / BYTES_PER_RECORD));
    const mayWait = await this.page.services.otherTopics.mayHave(topic);
    if (this.#unanswered.get(sequence) !== entry) return;
    if (mayWait) this.delayed(sequence, 'ServerOutdated');
    else this.answer(sequence, refused('NotAllowed', noSuchTopic(topic)));
  }

  #count({ write: { room, topic }, arrival }: Unanswered, outcome: Outcome): void {
    const { counters, refusals } = this.page.services;
    if ('offset' in outcome) {
      this.writtenCount++;
      counters.countWrite(topic, 'Written');
      counters.writeDurations.add(counters.msSince(arrival));
    } else {
      counters.countWrite(topic, outcome.errorName);
      if (outcome !== CANCELLED)
        refusals.note(this.page.account.id, { action: 'write', room, topic, ...outcome });
    }
  }

  #admit(waiting: Unanswered[]): void {
    const { allowance } = this.page;
    this.#timer = this.#overRate = undefined;
    while (waiting.length > 0) {
      const waitMs = allowance.waitMs('recordsPerSecond');
      if (waitMs > 0) return this.#admitAfter(waitMs, waiting);
      const entry = waiting.shift()!;
      allowance.take('recordsPerSecond', Math.ceil(entry.bytes / BYTES_PER_RECORD));
      entry.isAdmitted = true;
      this.#submit(entry);
    }
  }

  #submit(entry: Unanswered): void {
    if (!entry.isAdmitted || this.#order?.isWaiting(entry)) return;
    entry.admission = new PageAdmission(this, entry.write, entry.isCancelled);
  }

  #admitAfter(waitMs: number, waiting: Unanswered[]): void {
    this.delayed(waiting.at(-1)!.write.sequence, 'RateLimited');
    this.#overRate = waiting;
    const { allowance, services } = this.page;
    const groupMs = Math.min(GROUP_MS_MAX, allowance.waitMs('recordsPerSecond', waiting.length));
    this.#timer = services.clock.setTimeout(() => this.#admit(waiting), Math.max(waitMs, groupMs));
  }

  #release({ write, admission, bytes, heldBytes }: Unanswered): void {
    const { account } = this.page;
    admission?.end();
    this.#unanswered.delete(write.sequence);
    this.#bytes -= bytes;
    account.writeBytes -= heldBytes;
    assert(account.writeBytes >= 0, 'a user gets back only what was charged');
  }
}
