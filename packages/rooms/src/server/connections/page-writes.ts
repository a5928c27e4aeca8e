/** Takes the writes of one page through the check of their form, its rate and the order of their room, and answers them. */
import type { WaitingWrite } from '../../operator/user-report.ts';
import { joinName, tableOfKey } from '../../queries/tables.ts';
import { problemOfRoom } from '../../records/keys.ts';
import { InvalidFrame } from '../../wire/frames.ts';
import type { FromPage, MessageOf } from '../../wire/messages.ts';
import { decodeContent } from '../../wire/records.ts';
import { OF_LATER_VERSION } from '../admission/lost-writes.ts';
import { PUBLISHED_LOST } from '../admission/mutations/call-runner.ts';
import { HEADERS_MAX, noSuchTopic, problemOfWrite, refused } from '../admission/validate-form.ts';
import { isPlanFor, planOf, type WritePlan } from '../admission/write-plan.ts';
import { assert } from '../invariants.ts';
import type { Outcome, Writer } from '../log/writes/write.ts';
import type { SmallMap } from '../small-map.ts';
import { BYTES_PER_RECORD } from '../users/allowance.ts';
import { forgetCalls } from '../users/rule-calls.ts';
import type { Backlog } from './backlog.ts';
import { LeftOutNotices } from './left-out-notices.ts';
import type { Membership } from './membership.ts';
import { PageLedger, REASONS } from './page-ledger.ts';
import { CANCELLED, PageWrite, type WriteOwner } from './page-write.ts';
import type { Page } from './page.ts';

const DESCRIBED_WRITES_MAX = 10;
const SUBJECT_LENGTH_MAX = 200;

function subjectOf({ call, key }: PageWrite): string | undefined {
  const table = tableOfKey(key);
  if (call === undefined && table === '') return undefined;
  return (call ? `mutation ${call.name}` : `table ${table}`).slice(0, SUBJECT_LENGTH_MAX);
}

export class PageWrites extends PageLedger<PageWrite> implements WriteOwner {
  readonly writer: Writer;
  readonly memberships: SmallMap<string, Membership>;
  readonly backlog: Backlog | undefined;
  writtenCount = 0;
  /** That of the last write, which mostly serves the next one. */
  #plan: WritePlan | undefined;
  /** False as long as all unanswered writes have had the same topic. */
  #mixesTopics = false;
  #notices: LeftOutNotices | undefined;

  constructor(
    page: Page,
    writer: Writer,
    memberships: SmallMap<string, Membership>,
    backlog?: Backlog,
  ) {
    super(page, page);
    this.writer = writer;
    this.memberships = memberships;
    this.backlog = backlog;
  }

  get longestWaitMs(): number {
    return this.oldest === undefined ? 0 : this.page.services.counters.ageMs(this.oldest.arrival);
  }

  uses(isMeant: (room: string) => boolean): boolean {
    return this.values().some(({ room }) => isMeant(room));
  }

  /** Without a room, in all rooms. */
  waitingIn(room: string | undefined): readonly PageWrite[] {
    return this.values().filter((write) => room === undefined || write.room === room);
  }

  /** The oldest writes that wait. */
  describe(onlyRoom?: string): WaitingWrite[] {
    const oldest = this.waitingIn(onlyRoom).slice(0, DESCRIBED_WRITES_MAX);
    return oldest.map((write) => {
      const { room, topic, arrival, isAdmitted, toldDelay } = write;
      const delay = toldDelay ?? (isAdmitted ? undefined : 'RateLimited');
      return {
        room,
        topic,
        subject: subjectOf(write),
        waitedMs: this.page.services.counters.ageMs(arrival),
        reason: delay
          ? REASONS[delay]
          : 'it is being checked or stored, or is behind an earlier write',
      };
    });
  }

  /** Throws `InvalidFrame` or `MalformedFrame`. */
  add(message: MessageOf<FromPage, 'write'>, body: Uint8Array): void {
    const { app, rechecks } = this.page.services;
    const { room, topic } = message;
    this.checkLimits(message.sequence, body.length);
    if (body.length === 0) throw new InvalidFrame('a write has no record');
    const content = decodeContent(body, 16 * HEADERS_MAX);
    const plan = this.#planFor(room, topic, content.key);
    const write = new PageWrite(this, message, content, body.length, plan);
    this.#mixesTopics =
      this.newest !== undefined && (this.#mixesTopics || this.newest.topic !== topic);
    this.push(write);
    this.backlog?.add(write);
    const problem = plan && problemOfWrite(app, plan, write);
    if (plan !== undefined && problem === undefined) {
      rechecks.expectRecord();
      return this.admit(write);
    }
    this.page.allowance.take('requestsPerSecond', Math.ceil(write.bytes / BYTES_PER_RECORD));
    if (!app.topics.has(topic)) void this.#holdOrRefuse(write);
    else this.answer(write, problem ?? refused('InvalidRecord', problemOfRoom(room)!));
  }

  withdraw(sequence: number): void {
    const write = this.find(sequence);
    if (write === undefined || write.isCancelled) return;
    write.isCancelled = true;
    if (write.lane !== undefined) return write.withdraw();
    // Only its lane can find out what has become of an earlier attempt.
    if (write.isRepeated) return;
    this.page.allowance.take('requestsPerSecond', Math.floor(write.bytes / BYTES_PER_RECORD));
    this.answer(write, CANCELLED);
  }

  /** The rules are asked again for the writes that are not appended yet. */
  decideAgain(room: string | undefined): void {
    const lanes = new Set<PageWrite['lane']>();
    for (const write of this.values()) {
      if (room !== undefined && room !== write.room) continue;
      forgetCalls(write);
      if (!lanes.has(write.lane)) write.decideAgain();
      lanes.add(write.lane);
    }
  }

  answer(write: PageWrite, outcome: Outcome): void {
    const { output, changes, account, services } = this.page;
    const { counters, refusals } = services;
    const { sequence, room, topic } = write;
    assert(this.remove(write), 'a write is answered once');
    write.release();
    this.backlog?.onAnswer(write, outcome);
    if ('offset' in outcome) {
      this.writtenCount++;
      counters.countWrite(topic, 'Written');
      counters.writeDurations.add(counters.msSince(write.arrival));
      const { offset, value } = outcome;
      const lacksPublished = outcome.proof === PUBLISHED_LOST;
      const logged = lacksPublished ? undefined : outcome.proof;
      if (lacksPublished) this.#tellPublishedLost(write);
      // The last record of a lost call may have the time of a later write.
      const acceptedMs = outcome.acceptedMs && (write.acceptedMs ?? outcome.acceptedMs);
      const proof = acceptedMs === undefined ? logged : write.proofToKeep(offset, outcome, logged);
      const hasNotice = write.leftOut !== undefined && this.#tellLeftOut(write, write.leftOut);
      const isOutside = write.scope === 'outside' || undefined;
      output.send({ type: 'written', sequence, offset, acceptedMs, value, proof, isOutside });
      if (hasNotice || lacksPublished) this.#repeatDelay(room);
    } else {
      counters.countWrite(topic, outcome.errorName);
      if (outcome !== CANCELLED)
        refusals.note(account.id, {
          action: 'write',
          room,
          topic,
          subject: subjectOf(write),
          ...outcome,
        });
      output.send({ type: 'refused', sequence, ...outcome, isUndone: write.isUndone });
    }
    changes.notify();
    if (this.#mixesTopics) this.#submitInOrder(room);
  }

  protected onAdmitted(write: PageWrite): void {
    write.isAdmitted = true;
    if (this.#mixesTopics) this.#submitInOrder(write.room);
    else write.submit();
  }

  protected abandon(write: PageWrite): void {
    this.remove(write);
    write.cancel();
    write.release();
    this.page.services.counters.countWrite(write.topic, 'Abandoned');
  }

  /** Returns whether it has sent a notice. */
  #tellLeftOut(write: PageWrite, fields: readonly string[] | 'unknown'): boolean {
    const { room, sequence } = write;
    const table = joinName(write.topic, tableOfKey(write.key));
    this.#notices ??= new LeftOutNotices(this.page.services.clock);
    const reason =
      fields === 'unknown'
        ? this.#notices.reasonForUnknown(table)
        : this.#notices.reasonFor(table, fields);
    if (reason === undefined) return false;
    this.page.output.send({ type: 'delayed', room, sequence, errorName: 'PageOutdated', reason });
    return true;
  }

  #tellPublishedLost(write: PageWrite): void {
    const { room, sequence } = write;
    const reason = `the server was restored from a backup: the ${subjectOf(write)} has taken effect, but the events that it has appended may be lost`;
    this.page.output.send({ type: 'delayed', room, sequence, errorName: 'RecordsLost', reason });
  }

  /** A page keeps one delay for each room, which a notice has replaced. */
  #repeatDelay(room: string): void {
    const waiting = this.values().findLast((it) => it.room === room && it.toldDelay);
    if (waiting === undefined) return;
    const { sequence } = waiting;
    const errorName = waiting.toldDelay!;
    const reason = REASONS[errorName];
    this.page.output.send({ type: 'delayed', room, sequence, errorName, reason });
  }

  /** A lane keeps the order within a topic. So a write goes to its lane when all earlier writes to the room's other topics are answered. */
  #submitInOrder(room: string): void {
    let topic: string | undefined;
    for (let write = this.oldest; write !== undefined; write = write.newer) {
      if (write.room !== room) continue;
      topic ??= write.topic;
      if (write.topic !== topic) return;
      if (write.isAdmitted && write.lane === undefined) write.submit();
    }
  }

  /** Undefined if the app lacks the topic, or the room is invalid. */
  #planFor(room: string, topicName: string, key: string | null): WritePlan | undefined {
    if (this.#plan !== undefined && isPlanFor(this.#plan, room, topicName, key)) return this.#plan;
    const { services } = this.page;
    const topic = services.app.topics.get(topicName);
    if (topic === undefined || problemOfRoom(room) !== undefined) return undefined;
    return (this.#plan = planOf(services, room, topic, key));
  }

  /** For a topic that the app lacks. Never rejects. */
  async #holdOrRefuse(write: PageWrite): Promise<void> {
    const outcome = await this.#outcomeWithoutTopic(write).catch(() => undefined);
    if (outcome === undefined) this.delayed(write, 'ServerOutdated');
    else if (this.has(write)) this.answer(write, outcome);
  }

  /** Undefined if the write has to wait. */
  async #outcomeWithoutTopic(write: PageWrite): Promise<Outcome | undefined> {
    const { otherTopics, logs } = this.page.services;
    const { topic, room, sequence, acceptedMs } = write;
    if (!(await otherTopics.mayHave(topic))) return refused('NotAllowed', noSuchTopic(topic));
    if (acceptedMs === undefined) return undefined;
    if (!(await otherTopics.read(topic))) return OF_LATER_VERSION;
    // A server of the later version may have stored it again.
    const { partition } = logs.of(topic, room);
    const found = await partition.ask(({ writes }) => writes.find(room, this.writer.key, sequence));
    if (typeof found !== 'object') return OF_LATER_VERSION;
    const [record] = (await partition.read(room, [found.offset])).records;
    return { offset: found.offset, acceptedMs, value: record?.result, proof: record?.proof };
  }
}
