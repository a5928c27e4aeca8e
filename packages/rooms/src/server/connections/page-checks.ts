/** Answers what a page asks about its stored copies and its earlier writes. The room need not be joined. */
import { joined } from '@odradek/ports/joined';
import { problemOfRoom } from '../../records/keys.ts';
import { frameHead } from '../../wire/frames.ts';
import { DENIED_MS, type FromPage, type FromServer, type MessageOf } from '../../wire/messages.ts';
import { afterDeletion } from '../erasure/unfinished.ts';
import { countDoubted } from '../log/bridged-calls.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { deletedMs, erasedMs, verify, type Claim, type Verification } from '../log/history.ts';
import { lostCalls, restartedMs } from '../log/lost-calls.ts';
import { TakenBack } from '../log/taken-back.ts';
import type { Writer } from '../log/writes/write.ts';
import { COSTS } from '../users/accounts.ts';
import { forgetCalls } from '../users/rule-calls.ts';
import { RuleLate, whyUnreadable, type RuleCaller } from '../users/rule-evaluator.ts';
import type { Backlog } from './backlog.ts';
import type { Membership } from './membership.ts';
import type { Page } from './page.ts';
import type { PageReads } from './page-reads.ts';
import { failRequest } from '../readers/fail-request.ts';
import { checkQuery } from '../readers/queries/check-query.ts';
import { hasViews, queryIn, topicIn } from '../readers/queries/query-names.ts';
import { ViewedReview } from '../readers/queries/viewed-review.ts';
import { noSuchTopic } from '../admission/validate-form.ts';

export const CHECKS_MAX = 64;
/** So many receipts cost as much as a request, and each needs so much memory. */
const RECEIPTS_PER_REQUEST = 10;
export const RECEIPT_BYTES = 100;
/** The same for the records that a review reads. */
const RECORDS_PER_REQUEST = 100;
/** For so long pages keep their writes, and the log keeps replaced rows. */
const DOUBTED_MS = 7 * 86_400_000;

type Check = MessageOf<FromPage, 'check' | 'verify'>;
type Review = MessageOf<FromPage, 'review'>;

export class PageChecks {
  readonly #page: Page;
  readonly #reads: PageReads;
  readonly #writer: Writer;
  readonly #backlog: Backlog | undefined;
  readonly #shortened = new WeakSet<FollowedPartition>();
  /** One for each open check. Undefined while there is none. */
  #callers: Set<RuleCaller> | undefined;
  #isReviewing = false;

  constructor(page: Page, reads: PageReads, writer: Writer, backlog?: Backlog) {
    this.#backlog = backlog;
    this.#writer = writer;
    this.#reads = reads;
    this.#page = page;
  }

  get isBusy(): boolean {
    return this.#callers !== undefined;
  }

  /** Never rejects. */
  async serve(check: Check | Review, membership: Membership | undefined): Promise<void> {
    const { services, output, account, allowance } = this.#page;
    const topic = check.type === 'check' ? topicIn(check.topic) : check.topic;
    const request = { id: check.id, room: check.room, topic };
    const fail = (reason: string): void => failRequest(this.#page, request, 'Unavailable', reason);
    const receipts = check.type === 'verify' ? check.receipts.length : 0;
    const bytes =
      COSTS.request + RECEIPT_BYTES * receipts + 2 * (check.topic.length - topic.length);
    // A user's writes wait for this, so one check is served even if the account is full.
    if (this.#callers && (this.#callers.size >= CHECKS_MAX || account.whyFull(bytes) !== undefined))
      return fail('too many checks wait');
    allowance.take('requestsPerSecond', Math.floor(receipts / RECEIPTS_PER_REQUEST));
    if (check.type === 'check') this.#backlog?.onCheck();
    const caller = { services, who: account.id, onLateAnswer() {} };
    const callers = (this.#callers ??= new Set()).add(caller);
    account.heldBytes += bytes;
    try {
      // The room's writes wait for the answer, so it is given for the topics of other versions, too.
      const { app, otherTopics } = services;
      if (!app.topics.has(topic) && !(await otherTopics.read(topic)))
        return failRequest(this.#page, request, 'UnknownTopic', noSuchTopic(topic));
      const mayRead = await this.#mayRead(check.room, membership, caller);
      if (check.type !== 'review') {
        const answer = await this.#answer(check, mayRead);
        const isDropped = answer.type === 'checked' && answer.verdict === 'deleted';
        if (check.type === 'check' && isDropped) await this.#backlog?.notePosition(check);
        output.send(answer);
      } else if (this.#isReviewing || output.isBlocked) fail('an earlier answer is on its way');
      else {
        this.#isReviewing = true;
        await this.#review(check, mayRead).finally(() => (this.#isReviewing = false));
      }
    } catch {
      fail('the server cannot check the room now');
    } finally {
      account.heldBytes -= bytes;
      if (callers.delete(caller) && callers.size === 0) this.#callers = undefined;
    }
  }

  close(): void {
    for (const caller of this.#callers ?? []) forgetCalls(caller);
  }

  async #mayRead(
    room: string,
    membership: Membership | undefined,
    caller: RuleCaller,
  ): Promise<boolean> {
    const { changes } = this.#page;
    if (problemOfRoom(room) !== undefined) return false;
    await changes.until(() => membership?.state !== 'checking');
    for (;;)
      try {
        const asked = membership
          ? membership.whyUnreadable(caller)
          : whyUnreadable(caller, this.#page, room);
        return (await asked) === undefined;
      } catch (error) {
        if (!(error instanceof RuleLate)) throw error;
      }
  }

  async #review(review: Review, mayRead: boolean): Promise<void> {
    const { services, output, account, allowance } = this.#page;
    const { id, room, topic } = review;
    const { partition } = services.logs.of(topic, room);
    const question = { ...review, writer: output.writer! };
    const found = hasViews(services.app, room, topic)
      ? new ViewedReview(this.#page, partition, question)
      : new TakenBack(partition, question);
    // What has left a set may live on in a later member, which a restore can lose.
    if (mayRead && services.app.topics.has(topic) && !services.app.topics.get(topic)!.hasSets)
      await found.find();
    allowance.take('requestsPerSecond', Math.floor(found.cost / RECORDS_PER_REQUEST));
    const voidUpToMs = mayRead ? await deletedMs(services.logs, review, account.id) : DENIED_MS;
    const { gone, edited, position, hasMore } = found;
    const body = joined(edited.map(({ encoded }) => encoded));
    const answer: FromServer = {
      type: 'reviewed',
      id,
      gone: [...gone],
      voidUpToMs,
      position,
      hasMore,
    };
    output.sendFrames(joined([frameHead(answer, body.length), body]));
  }

  /** A page that does not know which of its writes are calls in a database resends those in doubt, as if the log had lost them. */
  async #verify(claim: Claim, knowsCalls: boolean): Promise<Verification> {
    const { services, allowance } = this.#page;
    // A page that hears of a deletion in one topic asks about all others, which that may not have reached yet.
    const deleted = afterDeletion(services, claim.room);
    if (deleted) await deleted;
    const logged = await verify(services.logs, claim, services.warnings, this.#shortened);
    const untilMs = await restartedMs(services, claim.topic);
    const verification = { ...logged, restartedMs: untilMs };
    const afterMs = Math.max(logged.voidUpToMs ?? -1, services.clock.wallTimeMs() - DOUBTED_MS);
    if (knowsCalls || claim.isDenied || untilMs === undefined || untilMs <= afterMs)
      return verification;
    const doubted = await countDoubted(services, claim, {
      ...{ writerId: this.#writer.id, untilMs, afterMs },
      onRead: (records) => allowance.take('requestsPerSecond', records / RECORDS_PER_REQUEST),
    });
    return { ...verification, lost: Math.max(logged.lost, doubted) };
  }

  async #lostCalls(claim: Claim): Promise<number[]> {
    const { services } = this.#page;
    const { room, topic, author, receipts } = claim;
    const voidUpToMs = (await deletedMs(services.logs, claim, author)) ?? -1;
    const caller = { room, topic, user: { id: author }, writer: this.#writer.id };
    const calls = receipts
      .map(([sequence, , acceptedMs]) => ({ ...caller, sequence, acceptedMs }))
      .filter(({ acceptedMs }) => acceptedMs > voidUpToMs);
    return lostCalls(services, topic, calls, true);
  }

  async #answer(check: Check, mayRead: boolean): Promise<FromServer> {
    const { services, output, account } = this.#page;
    const { id, room, topic } = check;
    // Without receipts the page asks about writes to a replaced app. Only the user's erasure voids those in a denied room.
    if (check.type === 'verify' && check.receipts.length === 0 && !mayRead) {
      const voidUpToMs = await erasedMs(services.logs, topic, account.id);
      return { type: 'verified', id, lost: 0, voidUpToMs };
    }
    if (check.type === 'verify') {
      if (problemOfRoom(room) !== undefined)
        return { type: 'verified', id, lost: 0, voidUpToMs: DENIED_MS };
      const claim = {
        room,
        topic,
        writer: output.writer!,
        author: account.id,
        receipts: check.receipts,
        isDenied: !mayRead,
        ignoresDeletion: check.ignoresDeletion,
      };
      if (check.areCalls)
        return { type: 'verified', id, lost: 0, lostCalls: await this.#lostCalls(claim) };
      return { type: 'verified', id, ...(await this.#verify(claim, check.areCalls === false)) };
    }
    if (!mayRead) return { type: 'checked', id, verdict: 'denied' };
    const { partition } = services.logs.of(topicIn(topic), room);
    const { deletedAt, erasedAt, changedAt, digest } = await partition.ask(({ rooms }) =>
      rooms.get(room),
    );
    const isOutdated = Math.max(deletedAt, erasedAt) > check.after.offset;
    const verdict = isOutdated ? 'deleted' : 'valid';
    const query = queryIn(services, check);
    const hasStoredDigest =
      query &&
      'isPlain' in query &&
      query.isPlain &&
      !(await partition.ask(({ rows }) => rows.hasTableRows(room)));
    if (query && !hasStoredDigest)
      return isOutdated
        ? { type: 'checked', id, verdict }
        : checkQuery(this.#page, check, query, this.#reads.hiddenNotice.doubtedMs(room));
    // The version that has the topic may have a view of it.
    if (partition.hasRows && !services.app.topics.has(topic))
      return { type: 'checked', id, verdict };
    return {
      type: 'checked',
      id,
      verdict,
      changedAt,
      digest: partition.hasRows ? digest : undefined,
    };
  }
}
